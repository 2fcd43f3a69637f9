// The journal of a primary, and its record in the store.
import { memoryStore } from 'quorate/coordination';
import { PrimaryBackupNode } from 'quorate/primary-backup';
import { checkLog, makeLog } from './support/leader-logs.js';
import { until } from './support/tools.js';

const store = memoryStore();
const open = (options) => PrimaryBackupNode.open({ ...options, store, key: 'record' });

export async function make(folder) {
  const expected = await makeLog(open, folder);
  const read = async () => (await store.get('record')).text;
  await until('the record says where the epoch began', async () => JSON.parse(await read()).start.term > 0);
  return { ...expected, record: await read() };
}

export async function check(folder, expected) {
  await store.put('record', expected.record);
  await checkLog(open, folder, expected);
}
