// The coordination store on etcd, Consul or ZooKeeper: the recipes, and keys whose names the engines must escape.
// These servers restart the TTL of every session when they load a snapshot, so the age of the data does not matter.
import assert from 'node:assert/strict';
import { storedIn } from './engine.js';
import { checkRecipes, makeRecipes } from './recipes.js';
import { plain, same } from './tools.js';

const NAMES = ['a', 'a/', 'a/b', '/a//b', './..', '+a/=b', '%2F .2e?#&', '\x01\n\x7f', 'Kovač/😀/\uffff'];
const EVERY_BYTE = Uint8Array.from({ length: 256 }, (_, byte) => byte);

const describe = ({ key, bytes, revision }) => [key, new Uint8Array(bytes), revision];
const readAll = async (store) => plain((await store.list('')).entries.map(describe));

async function makeKeys(store) {
  for (const name of NAMES) await store.put(name, name);
  await store.put('bytes', EVERY_BYTE);
  return readAll(store);
}

async function checkKeys(store, expected) {
  same(await readAll(store), expected, 'the listed keys');
  let last = (await store.get('bytes')).revision;
  for (const entry of expected) {
    const found = await store.get(entry[0]);
    same(found && describe(found), entry, 'a key that is read by its name');
    const revision = await store.put(found.key, 'new', { ifRevision: found.revision });
    assert.ok(revision > last, 'revisions keep rising');
    last = revision;
  }
}

/**
 * Defines `make` and `check` for one engine.
 *
 * @param start - as for `storedIn`. The engine also has `connect(namespace)`, which opens a store with that prefix or
 *   root, or with the default.
 */
export const storeIn = (start) =>
  storedIn(start, {
    keys: [({ connect }) => connect('shop.example'), makeKeys, checkKeys],
    recipes: [({ connect }) => connect(), makeRecipes, checkRecipes],
  });
