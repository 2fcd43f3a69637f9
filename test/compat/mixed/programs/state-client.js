// A client of scenarios/state.mjs: makes single and concurrent calls, and watches a query.
import assert from 'node:assert/strict';
import { connect } from 'quorate/state/node';
import { ledger } from './ledger.js';
import { settings, timeoutMs } from './ipc.js';

const { id, members, secret } = settings;
const client = await connect({ members, secret, state: ledger, callTimeoutMs: timeoutMs });
const answers = {};
let watched = 0;

export async function round(number) {
  const calls = Array.from({ length: 1 + (number % 3) }, (_, at) => `${id}-${number}-${at}`);
  const totals = await Promise.all(calls.map(async (call) => (answers[call] = await client.state.note(call))));
  assert.ok((await client.state.total()) >= Math.max(...totals), 'a query sees each command that was answered');
  await assert.rejects(client.state.refuse(), { code: 'refused', details: [7] });
}

async function watch() {
  for await (const total of client.watch('total', [])) {
    assert.ok(total >= watched, `a watch saw ${total} after ${watched}`);
    watched = total;
  }
}

void watch();
export const questions = { answers: () => answers, watched: () => watched };
