// Helpers shared by the subjects in this folder.
import assert from 'node:assert/strict';
import { inspect } from 'quorate/inspect';
import { until } from '../tools.js';

/** Replaces the stack of every error, so that the data contains no paths. */
export const STACK = 'Error: failed\n    at handle (shop.js:1:1)';
export const withStack = (error) => Object.assign(error, { stack: STACK });

export const resultOf = (sagas, id) => sagas.result(id, { signal: AbortSignal.timeout(45_000) });

/** Waits until no process runs a saga, and its record passes `test`. By default, it must wait for over a minute. */
export function untilSuspended(sagas, id, test = ({ dueInMs }) => dueInMs > 60_000) {
  return until(`${id} is suspended`, async () => {
    const record = await sagas.operator.get(id);
    return record?.owner === null && test(record);
  });
}

const TOKEN = 'a-token-of-a-test';

/** Reads a view of the status page, which is the only reader of stored stacks. */
export async function readView(part, view) {
  const headers = { authorization: `Bearer ${TOKEN}` };
  const inspection = inspect({ part }, { token: TOKEN });
  const response = await inspection(new Request(`http://localhost/views/part/${view}`, { headers }));
  const body = await response.json();
  await inspection.close();
  assert.equal(response.status, 200, `${view}: ${JSON.stringify(body)}`);
  return body;
}
