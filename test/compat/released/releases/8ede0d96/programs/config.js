// Settings from files, the environment, flags and a store: merged, checked, and changed while the program runs.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { defaults, openConfig, secret, sharedSettings } from 'quorate/config';
import { environment, file, flags } from 'quorate/config/node';
import { memoryStore, Settings } from 'quorate/coordination';
import { z } from 'zod';
import { done, folder, until } from '../../../program-support/tools.js';

const at = join.bind(null, folder());
writeFileSync(at('shop.json'), '{ // a comment\n "database": { "host": "db", "maxSize": 1 }, }');
writeFileSync(
  at('shop.yaml'),
  'port: 80\nurl: "http://${database.host}:${missing:81}"\npassword: ${DB_PASSWORD}\ntypo: 1\n',
);
Object.assign(process.env, { SHOP_DATABASE__MAX_SIZE: '5', SHOP_ZONES: 'a,b', DB_PASSWORD: 'hunter2' });
process.argv.push('--no-color');
const schema = z.object({
  ...{
    port: z.number().max(65_535),
    url: z.string(),
    color: z.boolean(),
    zones: z.array(z.string()),
    discount: z.number(),
  },
  ...{ password: z.string().transform(secret), database: z.object({ host: z.string(), maxSize: z.number() }) },
});
const store = memoryStore();
const settings = new Settings(store, 'shop', { initial: { discount: 0 } });
const files = [file(at('shop.json')), file(at('shop.yaml')), file(at('local.yaml'), { optional: true })];
const sources = [
  defaults({ port: 8080, color: true }),
  ...files,
  environment({ prefix: 'SHOP_' }),
  flags(),
  sharedSettings(settings),
];
const errors = [];
const config = await openConfig({ schema, sources, settleMs: 20, onError: (error) => errors.push(error.message) });
const wanted = {
  port: 80,
  url: 'http://db:81',
  color: false,
  zones: ['a', 'b'],
  discount: 0,
  password: '[secret]',
  database: { host: 'db', maxSize: 5 },
};
assert.deepEqual(JSON.parse(JSON.stringify(config.value)), wanted);
assert.deepEqual([config.value.password.reveal(), Object.isFrozen(config.value)], ['hunter2', true]);
assert.match(JSON.stringify(config.status().ignored), /typo/);

const seen = [];
config.subscribe(({ discount }) => seen.push(discount));
await settings.set({ discount: 10 });
await until('the change of the store arrives', () => seen.includes(10));
writeFileSync(at('local.yaml'), 'port: 70000\n');
await until('a wrong change is told', () => errors.some((message) => /port \(.*local\.yaml:1\)/.test(message)));
await assert.rejects(config.reload());
assert.equal(config.value.port, 80);
writeFileSync(at('local.yaml'), 'port: 81\n');
await until('the change of the file arrives', () => config.value.port === 81);
await config.close();
await store.close();
done();
