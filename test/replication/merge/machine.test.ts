import { expect, it } from 'vitest';
import { emptyContext, encodeContext } from '../../../src/clock/context.ts';
import { seedRandom } from '../../../src/core/random.ts';
import { encodeDelta } from '../../../src/replication/merge/delta-codec.ts';
import { beginComparison } from '../../../src/replication/merge/ranges/compare.ts';
import { RangeSet } from '../../../src/replication/merge/ranges/range-set.ts';
import { initialMergeState, MergeMachine, type MergeCommand } from '../../../src/replication/merge/replica/machine.ts';
import type { MergeMessage } from '../../../src/replication/merge/replica/messages.ts';
import { MergeStore } from '../../../src/replication/merge/store.ts';

const run = 'b~00000001';
const delta = { context: { vector: { [run]: 1 }, beyond: {} }, entries: [] };
const [nothing, ahead] = [encodeContext(emptyContext()), encodeContext(delta.context)];
const ranges = beginComparison(new RangeSet(), { maxBytes: 10_000 });
const compare = { type: 'compare', context: nothing, ranges, run, members: 'a b' } as const;

/** The machine of a new replica whose only peer is `b`. */
function setUp() {
  const options = { store: new MergeStore(), compareEveryMs: 1000, maxMessageBytes: 10_000, maxIncomingBytes: 10_000 };
  const state = { ...initialMergeState('a~00000001', seedRandom(1)), peers: ['b'] };
  const machine = new MergeMachine(options, state);
  const effects = () => {
    const { messages, outputs } = machine.take();
    return { sent: messages.map(({ message }) => message), outputs: outputs.map(({ output }) => output) };
  };
  const receive = (message: MergeMessage, from = 'b') => (
    machine.step({ type: 'message', from, message }, 0),
    effects()
  );
  const send = (command: MergeCommand) => (machine.step({ type: 'command', command }, 0), effects());
  return { state, store: options.store, receive, send };
}

it('a `compare` message emits `reported` only if the member lists match and no events are missing', () => {
  const isReport = (message: MergeMessage) =>
    setUp()
      .receive(message)
      .outputs.some(({ type }) => type === 'reported');
  expect([compare, { ...compare, members: 'a b c' }, { ...compare, context: ahead }].map(isReport)).toEqual([
    true,
    false,
    false,
  ]);
});

it('a comparison with a peer that is ahead does not count as catching up', () => {
  expect(setUp().receive({ ...compare, context: ahead }).outputs).toMatchObject([
    { type: 'compared', isCaughtUp: false },
  ]);
});

it('a transfer that depends on missing events is not merged, and does not count as catching up', () => {
  const { receive, store } = setUp();
  const { outputs } = receive({
    type: 'part',
    transfer: 't',
    number: 0,
    isLast: true,
    delta: encodeDelta(delta),
    after: ahead,
  });
  expect(outputs).toMatchObject([{ type: 'compared', isCaughtUp: false }]);
  expect(store.context).toEqual(emptyContext());
});

it('a `compare` message gets a `compare` reply only if it sets `wantsReply`, which the reply never sets', () => {
  const replies = (message: MergeMessage) =>
    setUp()
      .receive(message)
      .sent.flatMap((reply) => (reply.type === 'compare' ? [reply.wantsReply === true] : []));
  expect([replies(compare), replies({ ...compare, wantsReply: true })]).toEqual([[], [false]]);
});

it('a replica outside the member list gets a reply only to `compare`, and only while it is starting', () => {
  const messages: MergeMessage[] = [
    { ...compare, phase: 'starting' },
    compare,
    { type: 'ask', events: nothing, phase: 'starting' },
  ];
  expect(messages.map((message) => setUp().receive(message, 'x').sent.length)).toEqual([1, 0, 0]);
});

it('the question numbers received from peers are cleared only if the member list changes', () => {
  const { receive, send, state } = setUp();
  receive({ ...compare, question: 7 });
  send({ type: 'peers', peers: ['b'] });
  expect(state.questions).toEqual({ b: [run, 7] });
  send({ type: 'peers', peers: ['b', 'c'] });
  expect(state.questions).toEqual({});
});

it('messages carry the fields that 1.1.0 tests for', () => {
  const { receive, store } = setUp();
  store.write('a~00000001', ['x'], Uint8Array.of(1), []);
  const { sent } = receive({ ...compare, wantsReply: true, retirements: 2 });
  expect(sent).toContainEqual(expect.objectContaining({ type: 'compare', fetches: true, retirements: 1 }));
  expect(sent).toContainEqual(expect.objectContaining({ type: 'delta', rest: null }));
});
