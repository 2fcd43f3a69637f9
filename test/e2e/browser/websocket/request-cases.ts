import { isQuorateError, systemClock } from 'quorate/core';
import { openRequests, RequestError, type Requests } from 'quorate/host';
import { assert, assertEqual } from '../../../../src/tools/testing/conformance/case.ts';
import type { WebSocketFixture } from './fixture.ts';
import type { WebSocketCases } from './cases.ts';
import { NODE } from './settings.ts';

/** Cases for requests in both directions, covering success, failure and an unknown outcome. */
export const requestCases: WebSocketCases = {
  'asks, and each request gets its own answer': manyAnswers,
  'answers what the node asks': answersBack,
  'learns the code and the details of a request that was refused': requestRefused,
  'does not know what became of a request when the connection is lost': connectionLost,
};

async function connect(fixture: WebSocketFixture): Promise<Requests> {
  const client = await fixture.connect();
  const handler = (body: unknown): unknown => [body, 'said the client'];
  return openRequests(client.channel('requests'), { clock: systemClock, handler });
}

async function manyAnswers(fixture: WebSocketFixture): Promise<void> {
  const requests = await connect(fixture);
  const numbers = Array.from({ length: 100 }, (_, i) => i);
  const answers = await Promise.all(numbers.map((value) => requests.request(NODE, { type: 'double', value })));
  assertEqual(
    'the answers',
    answers,
    numbers.map((value) => value * 2),
  );
  assertEqual('the requests that wait', requests.status().pending, 0);
}

async function answersBack(fixture: WebSocketFixture): Promise<void> {
  const requests = await connect(fixture);
  assertEqual('the answer', await requests.request(NODE, { type: 'ask back', value: 'x' }), ['x', 'said the client']);
}

async function requestRefused(fixture: WebSocketFixture): Promise<void> {
  const requests = await connect(fixture);
  const error = await failure(requests.request(NODE, { type: 'refuse', value: [1, 'two'] }));
  assert(error instanceof RequestError, 'a RequestError', error);
  assertEqual(
    'code, outcome and details',
    [error.code, error.outcome, error.details],
    ['not-now', 'failed', [1, 'two']],
  );
}

async function connectionLost(fixture: WebSocketFixture): Promise<void> {
  const requests = await connect(fixture);
  const pending = failure(requests.request(NODE, { type: 'wait', value: null }));
  await requests.request(NODE, { type: 'double', value: 1 }); // proves that the first request has arrived
  await fixture.control.cut();
  const error = await pending;
  assert(isQuorateError(error, 'connection-lost'), 'an error with code connection-lost', error);
  assertEqual('the outcome', error.outcome, 'unknown');
}

/** Resolves with the request's error, or with its response if it succeeds. */
function failure(request: Promise<unknown>): Promise<unknown> {
  return request.then(
    (answer) => answer,
    (error: unknown) => error,
  );
}
