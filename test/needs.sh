#!/usr/bin/env bash
# Checks that programs are installed, and otherwise fails with the one command that installs them.
#   needs.sh [--install] NAME…    --install runs that command, if this is root on Debian or Ubuntu
set -euo pipefail
install=false
if [ "${1:-}" = --install ]; then
  install=true
  shift
fi

has() { command -v "$1" > /dev/null 2>&1; }
# The version of the server that the tests find, or else the one that the distribution has.
newest_postgres() {
  { printf '%s\n' /usr/lib/postgresql/* | grep -o '[0-9]*$' || apt-cache depends postgresql 2> /dev/null | grep -o 'postgresql-[0-9]*$' | cut -d- -f2; } |
    sort -n | tail -n 1
}
missing=() packages=()
for name in "$@"; do
  case "$name" in
  cc) has cc || packages+=(gcc libc6-dev) ;;
  chromium) has chromium || has google-chrome || packages+=(chromium) ;;
  java) has javac || packages+=(default-jdk-headless) ;;
  kerberos) has krb5kdc || [ -x /usr/sbin/krb5kdc ] || packages+=(krb5-kdc krb5-admin-server) ;;
  mvn) has mvn || packages+=(maven) ;;
  node) has node || packages+=(nodejs) ;;
  pg_repack) has pg_repack || packages+=("postgresql-$(newest_postgres)-repack") ;;
  pgbouncer) has pgbouncer || [ -x /usr/sbin/pgbouncer ] || packages+=(pgbouncer) ;;
  python) python3 -c 'import ensurepip, venv' 2> /dev/null || packages+=(python3 python3-venv) ;;
  *) has "$name" || packages+=("$name") ;;
  esac
  if [ "${#packages[@]}" != "${before:-0}" ]; then missing+=("$name"); fi
  before="${#packages[@]}"
done
[ "${#missing[@]}" != 0 ] || exit 0

if $install && [ "$(id -u)" = 0 ] && has apt-get; then
  apt-get update -q
  DEBIAN_FRONTEND=noninteractive exec apt-get install -qy --no-install-recommends "${packages[@]}"
fi
echo "Not installed: ${missing[*]}. On Debian, run" >&2
echo "  sudo apt-get install ${packages[*]}" >&2
exit 1
