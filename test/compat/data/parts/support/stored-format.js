// Looks for names in the raw files of a part. When a release writes its data, this proves that the data covers them.
// When `mixed/rollback/PART` writes with the new version, it catches a renamed property that no reader would miss at once.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';

/** Reads a file as one character per byte. Decompresses it, and decodes the binary columns of an SQL database. */
function readRaw(path) {
  const bytes = readFileSync(path);
  const text = (path.endsWith('.gz') ? gunzipSync(bytes) : bytes).toString('latin1');
  if (!/\.(sql|sqlite\.gz)$/.test(path)) return text;
  const rows = text.replace(/(?:'\\x|X')([\da-f]+)'/g, (_, digits) => Buffer.from(digits, 'hex').toString('latin1'));
  // The SQL store keeps values in Base64. SQLite puts no separator before a column, so each alignment is tried.
  const decode = ([run]) => [0, 1, 2, 3].map((start) => Buffer.from(run.slice(start), 'base64').toString('latin1'));
  return [rows, ...[...rows.matchAll(/[A-Za-z\d+/]{40,}/g)].flatMap(decode)].join('\n');
}

/** Matches a whole string in JSON, which may be nested in other JSON, or in MessagePack. */
const wholeString = (name) => new RegExp(`"${name}\\\\*"|${String.fromCharCode(0xa0 + name.length)}${name}`);

/** @param {(string | RegExp)[]} expected - property names, and patterns for anything else */
export function assertStored(folder, expected) {
  const paths = readdirSync(folder, { recursive: true }).map((name) => join(folder, name));
  const contents = paths
    .filter((path) => statSync(path).isFile())
    .map(readRaw)
    .join('\n');
  const missing = expected.filter((one) => !(typeof one === 'string' ? wholeString(one) : one).test(contents));
  assert.ok(missing.length === 0, `the stored data lacks ${missing.join(', ')}`);
}
