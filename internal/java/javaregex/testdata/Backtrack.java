// SPDX-License-Identifier: Apache-2.0

import java.util.Random;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;

/**
 * Records what Java 25 makes of random patterns that need backtracking: java Backtrack.java 1500 > backtrack.tsv. The first
 * line has the texts, with N and R for line terminators. The fields are those of Record.java, with groups.
 */
public class Backtrack {
    static final String[] TEXTS = {"", "a", "b", "ab", "aa", "ba", "aab", "abab", "abba", "aA", "abcab", "aaaa", "a-b", "aN", "aRNb", "\u00e9a\u00e9"};
    static final String[] ATOMS = {"a", "a", "b", "b", ".", "[ab]", "[^a]", "\\w", "\\s", "(a)", "(.)", "(a|ab)", "(?i:A)", "(?:a|)", "^", "$", "\\b", "\\B", "(?m:^)", "(?m:$)"};
    static final String[] REFERENCES = {"\\1", "\\1", "\\1", "\\2", "(?i:\\1)"};
    static final String[] OPEN = {"(", "(", "(?:", "(?=", "(?!", "(?>", "(?<=", "(?<!"};
    static final String[] QUANTIFIERS = {"", "", "", "", "", "", "", "", "*", "+", "?", "?", "*?", "+?", "??", "*+", "++", "?+", "{2}", "{1,2}", "{0,2}?"};

    public static void main(String[] args) {
        System.setOut(new java.io.PrintStream(System.out, true, java.nio.charset.StandardCharsets.UTF_8));
        System.out.println(String.join(" ", TEXTS));
        Random random = new Random(1);
        for (int i = 0; i < Integer.parseInt(args[0]); i++) {
            String pattern = i % 3 == 0 ? "(" + sequence(random, 1, false) + ")" + pick(random, QUANTIFIERS) + sequence(random, 0, true) : sequence(random, 0, false);
            System.out.println(pattern + "\t" + results(pattern));
        }
    }

    static String pick(Random random, String[] list) {
        return list[random.nextInt(list.length)];
    }

    static String sequence(Random random, int depth, boolean references) {
        StringBuilder out = new StringBuilder();
        for (int n = 1 + random.nextInt(3); n > 0; n--) {
            if (depth < 2 && random.nextInt(3) == 0) {
                out.append(pick(random, OPEN)).append(sequence(random, depth + 1, references)).append(")");
            } else {
                out.append(pick(random, references && random.nextBoolean() ? REFERENCES : ATOMS));
            }
            out.append(pick(random, QUANTIFIERS)).append(n > 1 && random.nextInt(5) == 0 ? "|" : "");
        }
        return out.toString();
    }

    static String results(String pattern) {
        Pattern p;
        try {
            p = Pattern.compile(pattern);
        } catch (PatternSyntaxException e) {
            return "invalid";
        }
        StringBuilder out = new StringBuilder();
        for (String text : TEXTS) {
            Matcher m = p.matcher(text.replace('N', '\n').replace('R', '\r'));
            out.append(m.matches() ? "+" : "-");
            if (m.reset().find()) {
                for (int g = 0; g <= m.groupCount(); g++) {
                    out.append(m.start(g)).append(",").append(m.end(g)).append(";");
                }
            }
            out.append(" ");
        }
        return out.toString().trim();
    }
}
