import { on, once } from 'node:events';
import type { EventEmitter } from 'eventemitter3';
import { describe, expect, expectTypeOf, it } from 'vitest';
import type { Heartbeats } from '../../../src/entries/detector/heartbeats.ts';
import type { MultiPaxosNode, PaxosNode, RegisterNode } from '../../../src/entries/paxos.ts';
import type { RaftNode } from '../../../src/entries/raft.ts';
import type { ZabNode } from '../../../src/entries/zab.ts';
import { Emitter, type NodeEmitter } from '../../../src/host/driver/emitter.ts';

interface Events {
  leader: [id: string | null, term: number];
  closed: [];
}

const newEmitter = () => new Emitter<Events>() as EventEmitter<Events> & NodeEmitter;

describe('Emitter', () => {
  it('works with once() from node:events', async () => {
    const emitter = newEmitter();
    const event = once(emitter, 'leader');
    emitter.emit('leader', 'a', 2);
    expect(await event).toEqual(['a', 2]);
    expect(emitter.listenerCount('leader')).toBe(0);
  });

  it('works with on() from node:events', async () => {
    const emitter = newEmitter();
    const events = on(emitter, 'leader');
    emitter.emit('leader', 'a', 2);
    expect((await events.next()).value).toEqual(['a', 2]);
    await events.return!();
    expect(emitter.listenerCount('leader')).toBe(0);
  });

  it('makes consensus nodes and Heartbeats type-compatible with once() from node:events', () => {
    type Waited = Parameters<typeof once>[0] | NodeJS.EventEmitter;
    expectTypeOf<RaftNode>().toExtend<Waited>();
    expectTypeOf<ZabNode>().toExtend<Waited>();
    expectTypeOf<MultiPaxosNode>().toExtend<Waited>();
    expectTypeOf<PaxosNode>().toExtend<Waited>();
    expectTypeOf<RegisterNode>().toExtend<Waited>();
    expectTypeOf<Heartbeats>().toExtend<Waited>();
  });

  it('infers the argument types of each event', () => {
    const emitter = newEmitter();
    emitter.on('leader', (id, term) => {
      expectTypeOf(id).toEqualTypeOf<string | null>();
      expectTypeOf(term).toEqualTypeOf<number>();
    });
    // @ts-expect-error there is no such event
    emitter.on('lead', () => {});
    expect(emitter.rawListeners('leader')).toHaveLength(1);
  });

  it('calls prepended listeners first, and a prependOnceListener listener only once', () => {
    const emitter = newEmitter();
    const called: string[] = [];
    emitter.prependListener('closed', () => called.push('second'));
    emitter.on('closed', () => called.push('third'));
    emitter.prependOnceListener('closed', () => called.push('first'));
    emitter.emit('closed');
    emitter.emit('closed');
    expect(called).toEqual(['first', 'second', 'third', 'second', 'third']);
  });

  it('`prependListener` does not change the behaviour of existing or removed listeners', () => {
    const emitter = newEmitter();
    const called: string[] = [];
    function note(this: { readonly name: string }): void {
      called.push(this.name);
    }
    const removed = { name: 'removed' };
    emitter.on('closed', note, { name: 'cleared' }).removeAllListeners();
    emitter.once('closed', note, { name: 'used' }).emit('closed');
    emitter.addListener('closed', note, { name: 'always' }).once('closed', note, { name: 'once' });
    emitter.on('closed', note, removed).off('closed', note, removed);
    emitter.prependListener('closed', () => called.push('first'));
    emitter.emit('closed');
    emitter.prependOnceListener('closed', () => called.push('before'));
    emitter.emit('closed');
    expect(called).toEqual(['used', 'first', 'always', 'once', 'before', 'first', 'always']);
  });

  it('has no listener limit, even after setMaxListeners()', () => {
    expect(newEmitter().setMaxListeners(1).getMaxListeners()).toBe(0);
  });
});

it('removeAllListeners(event) keeps the listeners of other events', () => {
  const emitter = newEmitter();
  for (const event of ['leader', 'closed'] as const) emitter.on(event, () => {});
  expect(emitter.removeAllListeners('leader').eventNames()).toEqual(['closed']);
});
