/** Imports each entry point that is given as an argument. */
import assert from 'node:assert/strict';

for (const name of process.argv.slice(2)) assert.notEqual(Object.keys(await import(name)).length, 0, name);
