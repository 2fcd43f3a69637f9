import { describe, expect, it } from 'vitest';
import { create, packMessage, parseMessage, type GroupEvent } from '../../../src/entries/membership.js';
import { OwnMetadata } from '../../../src/replication/membership/own-metadata.js';
import { memberOf, runOf, Solo } from './solo.js';

const NO_NEWS = { updates: [], events: [] };
const eventAt = (time: number): GroupEvent => ({
  name: 'e',
  body: new Uint8Array(1),
  origin: 'a',
  run: runOf(100),
  time,
  relays: null,
});

it('a machine goes on alike from its state: with suspects, members that are gone, relayed pings and forgotten events', () => {
  const solo = new Solo().meet(...['a', 'b', 'c', 'd'].map((name) => memberOf(name)));
  for (let time = 1; time <= 1100; time++) solo.hear('a', { type: 'gossip', updates: [], events: [eventAt(time)] });
  solo.gossip('a', memberOf('b', { state: 'suspect' }), 'a').gossip('a', memberOf('c', { state: 'left' }));
  solo.hear('a', { type: 'pingRequest', sequence: 7, target: 'd', run: runOf(100), ...NO_NEWS }).clear();
  const state = structuredClone(solo.machine.state());
  const copy = Object.assign(new Solo().clear(), { machine: create(solo.options, structuredClone(state)) });
  expect(copy.machine.state()).toEqual(state);
  for (const one of [solo, copy])
    one.hear('a', { type: 'gossip', updates: [], events: [1, 1100].map(eventAt) }).pass(30_000);
  expect([copy.sent, copy.outputs, copy.told('event')]).toEqual([solo.sent, solo.outputs, []]);
});

it('a helper passes on the answer of the target, once, and none of another member', () => {
  const solo = new Solo().meet(memberOf('a'), memberOf('b'), memberOf('c')).clear();
  solo.hear('a', { type: 'pingRequest', sequence: 77, target: 'b', run: runOf(100), ...NO_NEWS });
  const { sequence } = solo.sent.find(({ to }) => to === 'b')!.message as { readonly sequence: number };
  const passedOn = (from: string): unknown[] =>
    solo
      .clear()
      .hear(from, { type: 'ack', sequence, coordinate: null, ...NO_NEWS })
      .sent.filter(({ message }) => message.type === 'ack');
  expect(['c', 'b', 'b'].map(passedOn)).toMatchObject([[], [{ to: 'a', message: { sequence: 77 } }], []]);
});

it('an event of more than 512 bytes is not a message', () => {
  const gossip = (bytes: number): unknown =>
    parseMessage(
      packMessage({ type: 'gossip', updates: [], events: [{ ...eventAt(1), body: new Uint8Array(bytes) }] }),
    );
  expect([gossip(511), gossip(512)]).toEqual([expect.anything(), undefined]);
});

it.each([{ gpid: null }, { probeTimeoutMs: 1000 }, { metadata: { text: 'x'.repeat(600) } }])(
  'a machine refuses %j',
  (options) => {
    expect(() => new Solo(options as never)).toThrow(Object.keys(options)[0]);
  },
);

describe('entries of metadata', () => {
  it('outlast other metadata, and go without leaving a copy', () => {
    const set = new OwnMetadata({ zone: 'x' }).withEntry('port', '1').withEntry('port', '2');
    expect(set.with({ zone: 'y', port: '3' }).all).toEqual({ zone: 'y', port: '2' });
    expect(set.with(set.all).withEntry('port', null).all).toEqual({ zone: 'x' });
  });

  it('share the room with it', () => {
    const half = 'x'.repeat(300);
    expect(() => new OwnMetadata({ a: half }).withEntry('b', half)).toThrow('211 of 512 are free');
    expect(() => new OwnMetadata({}).withEntry('b', half).with({ a: half })).toThrow('used by setMetadataEntry');
    expect(new OwnMetadata({}).withEntry('b', half).withEntry('b', half).all).toEqual({ b: half });
  });
});
