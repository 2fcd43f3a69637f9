// Compares what the entry points export at run time with a list. Each of its lines has an import path, and then names.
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
