import { describe, expect, it } from 'vitest';
import { parseAddress, type Transport } from '../../../src/entries/core.js';
import { checkChange, checkMembers, setAddresses, withStrangers } from '../../../src/entries/host.js';
import { MemoryNetwork } from '../../../src/entries/transport/memory.js';
import { nextMembers, parseMembership, targetOf } from '../../../src/replication/log/membership.js';

/** Of the node `a`; understands `host:port`, as TCP does. */
function transport(): { transport: Transport; addresses: Record<string, string | null> } {
  const transport = new MemoryNetwork().transport('a');
  const addresses: Record<string, string | null> = {};
  transport.setAddress = (id, address) => {
    if (address !== null) parseAddress('address', address);
    if (id !== transport.id) addresses[id] = address;
  };
  return { transport, addresses };
}

describe('members whose address the transport does not understand', () => {
  const wrong = { id: 'd', address: '10.0.0.9' };
  const named = { code: 'invalid-option', message: expect.stringContaining('.d is "10.0.0.9"; it must be host:port') };

  it('are no founding members', () => {
    expect(() => checkMembers({ a: null, d: '10.0.0.9' }, 'a', transport().transport)).toThrow(
      expect.objectContaining(named),
    );
  });

  it.each([
    ['added', { type: 'add', member: wrong, role: 'learner' }],
    ['set as voters', { type: 'set', voters: [wrong], learners: [] }],
    ['set as learners', { type: 'set', voters: [], learners: [wrong] }],
  ] as const)('are not %s', (_, change) => {
    const { transport: checking, addresses } = transport();
    expect(() => checkChange(change, checking)).toThrow(expect.objectContaining(named));
    expect(addresses).toEqual({});
  });

  it('do not keep a node from reaching the others, once they are written down', () => {
    const { transport: reaching, addresses } = transport();
    setAddresses(reaching, [wrong, { id: 'e', address: '10.0.0.9:7000' }]);
    expect(addresses).toEqual({ e: '10.0.0.9:7000' });
  });
});

describe('the first step to other members', () => {
  /** `a:x b:y`: ids with their addresses. */
  const members = (text: string) => {
    const words = text.split(' ').filter((word) => word !== '');
    return words.map((word) => ({ id: word[0]!, address: word.slice(2) }));
  };
  const membership = (voters: string, learners = '') => ({ voters: members(voters), learners: members(learners) });

  it.each([
    ['brings new ones as learners, in order', ['a:x', 'c:x'], ['a:x d:x', 'b:x'], ['a:x', 'b:x c:x d:x']],
    ['brings learners to their new address', ['a:x', 'b:x c:x'], ['a:x b:y', 'c:x'], ['a:x', 'b:y c:x']],
    ['leaves voters where they are', ['a:x b:x'], ['a:y b:x'], null],
    ['is nothing for voters that are to learn', ['a:x b:x'], ['a:x', 'b:y'], null],
  ] as const)('%s', (_, from, to, step) => {
    const [current, target] = [from, to].map(([voters, learners]) => membership(voters, learners));
    expect(withStrangers(current!, target!)).toEqual(step === null ? null : membership(step[0], step[1]));
  });
});

const named = (...ids: string[]) => ids.map((id) => ({ id, address: null }));

describe('members', () => {
  it('are as many as there may be', () => {
    const most = Object.fromEntries(Array.from({ length: 64 }, (_, i) => [`m${i}`, null]));
    expect(checkMembers(most, 'm0', null)).toHaveLength(64);
  });

  it('that found a cluster have this node among them', () => {
    expect(() => checkMembers({ b: null }, 'a', null)).toThrow(
      "it must be a record that includes this node, such as { a: 'host:port' }",
    );
  });

  it('that are to vote and to learn vote', () => {
    const change = { type: 'set', voters: named('a', 'b'), learners: named('b', 'c') } as const;
    const target = { voters: named('a', 'b'), learners: named('c') };
    expect(targetOf({ voters: named('a'), learners: [] }, change)).toEqual(target);
  });

  it('that learn are removed, though those that vote stay', () => {
    const target = { voters: named('a'), learners: [] };
    expect(nextMembers({ voters: named('a'), learners: named('b') }, target, () => true)).toEqual(target);
  });

  it('that vote and learn are no membership', () => {
    expect(parseMembership({ voters: named('a'), learners: named('a') })).toBeUndefined();
  });
});

describe('the role of a member that is added', () => {
  const member = { id: 'd', address: null };
  const { transport: reaching } = transport();

  it.each([
    [{ type: 'add', member }, 'voter'],
    [{ type: 'add', member, role: 'learner' }, 'learner'],
    [{ type: 'add', member, as: 'learner' }, 'learner'],
  ] as const)('of %j is %s', (change, as) => {
    expect(checkChange(change, reaching)).toEqual({ type: 'add', member, as });
  });

  it('must be one that there is', () => {
    const change = { type: 'add', member, role: 'leader' as 'voter' } as const;
    expect(() => checkChange(change, reaching)).toThrow(`role is "leader"; it must be 'voter' or 'learner'`);
  });
});
