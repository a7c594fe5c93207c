// SPDX-License-Identifier: Apache-2.0

import java.nio.charset.StandardCharsets;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;

/**
 * Records what Java 25 makes of random sequences of syntax: java Syntax.java 3000 > syntax.tsv. The first line has the
 * texts. For each of them a pattern has + if it matches the whole text, f if it is found in it, and - otherwise.
 */
public class Syntax {
    static final String[] TEXTS = {
        "", "a", "A", "b", "ab", "aa", "abb", "1", "a1", "-", "&", "]", "{", "a{1", "a,b", " ", "a b", "k", "\u212a", "\u00e9", "\u00c9",
        "\u03b1", "\n", "a\n", "a\r\n", "a\rb", "\u000b", "\u2028", "\ud83d\ude00", ":", "^", " 0",
    };
    static final String[] PIECES = ("a a a b b A k 1 0 , - - & && ] ] ] [ [ [^ [a ^ $ . | ( ( ) ) ) { } {1} {2} {1,2} {0,1} {,2} {1, {2,1} {+1} * + ? ? : # "
        + "(?: (?i) (?i) (?iu) (?-i) (?i: (?s) (?m) (?x) (?U) (?--i) (?) (?= (?! (?<= (?<! (?> (?<n> (?<n_1> (?<1> (?P<n> [:alpha:] (a|b) "
        + "\\ \\d \\w \\W \\s \\S \\h \\v \\b \\B \\A \\z \\Z \\Q \\E \\Qa.\\E \\Qab\\E \\C \\_ \\- \\0 \\0141 \\0400 \\x61 \\x{61} \\x6 \\u0061 \\u00 "
        + "\\ud83d\\ude00 \\n \\r \\pL \\p{Lu} \\P{Ll} \\p{Lower} \\P{Upper} \\p{Punct} \\p{Greek} \\p{IsGreek} \\p{^L} \\p{Any} \\p{Letter} \\p{L "
        + "\u00e9 \u212a \n").split(" ");
    static final List<String> KNOWN = List.of("card_\\d{1", "a{,2}", "a{b}", "{", "a{2}{3}", "\\Qab\\E+", "[[:alpha:]]", "(?i)*a", "(?i)\u00e9",
        "(?i)k", "a$", "\\s", ".", "(?<=(a|b){2})", "(?<=(ab){2})", "(?x)[a b]", "(?x)a{1, 2}", "(?x)a* ?", "(?m)^", "(?m)a$\\s*^b", "(?i)[^\\W]");

    public static void main(String[] args) {
        System.out.println(String.join("\t", List.of(TEXTS).stream().map(Syntax::encode).toList()));
        Random random = new Random(1);
        Set<String> patterns = new LinkedHashSet<>(KNOWN);
        while (patterns.size() < Integer.parseInt(args[0])) {
            StringBuilder pattern = new StringBuilder();
            String[] around = {"%s", "%s", "[%s]", "(%s)", "(?i)%s", "(?x)%s", "(?<=%s)"};
            for (int n = 1 + random.nextInt(5); n > 0; n--) {
                pattern.append(random.nextInt(30) == 0 ? " " : PIECES[random.nextInt(PIECES.length)]);
            }
            String whole = around[random.nextInt(around.length)].formatted(pattern);
            if (!whole.contains("(?<=") || !whole.contains("ud83d")) { // in a lookbehind, Java takes the pair for one code unit
                patterns.add(whole);
            }
        }
        for (String pattern : patterns) {
            System.out.println(encode(pattern) + "\t" + results(pattern));
        }
    }

    static String results(String pattern) {
        try {
            Pattern p = Pattern.compile(pattern);
            StringBuilder out = new StringBuilder();
            for (String text : TEXTS) {
                out.append(p.matcher(text).matches() ? '+' : p.matcher(text).find() ? 'f' : '-');
            }
            return out.toString();
        } catch (PatternSyntaxException e) {
            return "invalid";
        }
    }

    static String encode(String text) {
        StringBuilder out = new StringBuilder();
        for (byte b : text.getBytes(StandardCharsets.UTF_8)) {
            out.append(b > ' ' ? Character.toString(b) : "%%%02X".formatted(b));
        }
        return out.toString();
    }
}
