// Checks the runtime exports of the entry points against a list. Each line has an import path followed by export names.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

export async function requireEntries(list) {
  const gone = [];
  for (const line of readFileSync(list, 'utf8').trim().split('\n')) {
    const [entry, ...names] = line.split(' ');
    const found = await import(entry);
    gone.push(...names.filter((name) => found[name] === undefined).map((name) => `${entry}: ${name}`));
  }
  assert.deepEqual(gone, []);
}
