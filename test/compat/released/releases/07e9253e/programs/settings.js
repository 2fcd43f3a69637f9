// With `lazyConnect`, settings start from their cache while the store is down. A generated default is stored.
import assert from 'node:assert/strict';
import { memoryStore, Settings } from 'quorate/coordination';
import { connectRedis } from 'quorate/coordination/redis';
import { freeAddresses } from '../../../program-support/ports.js';
import { done, until } from '../../../program-support/tools.js';

let cached = null;
const cache = { load: async () => cached, save: async (text) => void (cached = text) };
const check = ({ price, salt = crypto.randomUUID() }) => ({ price: 100 * price, salt });
const settingsOf = (store, options) => new Settings(store, 'shop', { initial: { price: 0 }, check, ...options });

const store = memoryStore();
const { value } = await settingsOf(store).set({ price: 3 });
assert.deepEqual((await settingsOf(store, { cache }).get()).value, value);
await until('the settings are cached', () => cached);

const { down } = await freeAddresses('down');
const lazy = await connectRedis({ url: `redis://${down}`, lazyConnect: true, log() {} });
assert.deepEqual((await settingsOf(lazy, { cache }).get()).value, value);
for (const one of [store, lazy]) await one.close();
done();
