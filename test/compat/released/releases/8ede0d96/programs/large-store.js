// A store with default options fills a third of its heap. It gives locks and grows, also after a restart.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { Mutex } from 'quorate/coordination';
import { openStore } from 'quorate/coordination/node';
import { freeAddresses } from '../../../program-support/ports.js';
import { done, folder } from '../../../program-support/tools.js';

const [program, directory, address, count] = process.argv.slice(1);
if (directory === undefined) {
  const place = [folder(), (await freeAddresses('a')).a];
  for (const pictures of ['160', '10'])
    execFileSync(process.execPath, ['--max-old-space-size=128', program, ...place, pictures]);
} else {
  const store = await openStore({ id: 'a', members: { a: address }, directory });
  await store.ready();
  for (let number = 0; number < Number(count); number++) await store.put(`${count}/${number}`, new Uint8Array(260_000));
  assert.equal(await new Mutex(store, 'gallery').run(() => 'held'), 'held');
  await store.close();
}
done();
