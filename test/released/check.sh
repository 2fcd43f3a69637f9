#!/bin/sh
# Checks that a packed version of quorate keeps the promises of the releases. See README.md.
#   check.sh [TARBALL.tgz] [TEXT ...]
# Without a tarball it packs the checkout, which must be built. With TEXT it runs only the checks whose names contain one.
# Exit code 0: all is well; 1: something broke, or could not run.
set -u
here=$(cd "$(dirname "$0")" && pwd)
checkout=$(cd "$here/../.." && pwd)
temp=$(mktemp -d "${TMPDIR:-/tmp}/quorate-check-XXXXXX") || exit 1
trap 'rm -rf "$temp"' EXIT
trap 'exit 1' INT TERM
case ${1:-} in
  *.tgz) cp "$1" "$temp/next.tgz" && shift ;;
  *) (cd "$checkout" && npm pack --ignore-scripts --loglevel=error --pack-destination "$temp" >/dev/null) &&
    mv "$temp"/quorate-*.tgz "$temp/next.tgz" ;;
esac || exit 1
wanted=$*
cd "$temp" || exit 1

# install FOLDER PACKAGE ...
install() {
  mkdir "$1" && echo '{ "private": true, "type": "module" }' >"$1/package.json"
  npm install --prefer-offline --ignore-scripts --no-audit --no-fund --prefix "$@" >log 2>&1 && return
  cat log
  echo "FAILED: nothing was checked, as $2 cannot be installed"
  exit 1
}

passed=0 failed=0 skipped=0
# check NAME PROGRAM ARGUMENT ...
check() {
  name=$1 program=$2
  shift 2
  is_wanted=${wanted:+no}
  for text in $wanted; do case $name in *"$text"*) is_wanted= ;; esac; done
  [ -z "$is_wanted" ] || return
  began=$(date +%s)
  if ! node "$here/$program" "$@" >log 2>&1; then
    how=FAILED failed=$((failed + 1))
  elif grep -q '^skipped' log; then
    how=skipped skipped=$((skipped + 1))
  else
    how=ok passed=$((passed + 1))
  fi
  printf '%-7s %-36s %4s s  %s\n' "$how" "$name" $(($(date +%s) - began)) "$(tail -n 1 log)"
  [ "$how" = ok ] || sed 's/^/        | /' log
}

# What the programs use beside quorate, in the versions that the checkout pins.
besides=$(cd "$checkout" && node -p 'process.argv.slice(1).map((name) => `${name}@${require("./package.json").devDependencies[name]}`).join(" ")' \
  ws yalps typescript @types/node @types/ws libsql pg postgres yaml zod ioredis mysql2 @nats-io/jetstream @nats-io/transport-node protobufjs) || exit 1
# shellcheck disable=SC2086
install next "$temp/next.tgz" $besides
install d198248 "$here/quorate-0.1.0.tgz"
install e01c831 "$here/quorate-store.tgz"
install 8ede0d96 "$here/quorate-8ede0d96.tgz"

check d198248/api compare-api.mjs next "$checkout"
check d198248/programs run-programs.mjs next d198248
check d198248/data open-data.mjs next
check d198248/mixed/logs mixed.mjs d198248 next

check e01c831/api compare-api.mjs next --release e01c831
check e01c831/data open-data.mjs next "$here/data-store"
check e01c831/mixed/store mixed-store.mjs e01c831 next

check 8ede0d96/api compare-api.mjs next --release 8ede0d96
check 8ede0d96/programs run-programs.mjs next 8ede0d96
for part in "$here"/data-8ede0d96/*; do
  check "8ede0d96/data/${part##*/}" open-parts.mjs next "${part##*/}"
done
check 8ede0d96/mixed/logs mixed.mjs 8ede0d96 next
check 8ede0d96/mixed/state mixed-state.mjs 8ede0d96 next
check 8ede0d96/mixed/store mixed-store.mjs 8ede0d96 next
check 8ede0d96/mixed/services mixed-services.mjs 8ede0d96 next

export RELEASED_DATA="$here/data-unreleased"
for part in "$RELEASED_DATA"/*; do
  check "unreleased/data/${part##*/}" open-parts.mjs next "${part##*/}"
done

if [ "$failed" -eq 0 ] && [ $((passed + skipped)) -gt 0 ]; then
  echo "ok: $passed passed, $failed failed, $skipped skipped"
else
  echo "FAILED: $passed passed, $failed failed, $skipped skipped"
  exit 1
fi
