import { describe, expect, it } from 'vitest';
import { parseAddress, type Transport } from '../../../src/entries/core.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { setAddresses } from '../../../src/host/driver/member-addresses.ts';
import { checkMembers } from '../../../src/host/driver/members.ts';
import {
  withNewLearners,
  checkChange,
  nextMembers,
  parseMembership,
  targetOf,
} from '../../../src/host/log/membership.ts';

/** Returns a transport for node `a` that requires `host:port` addresses, as TCP does. */
function transport(): { transport: Transport; addresses: Record<string, string | null> } {
  const transport = new MemoryNetwork().transport('a');
  const addresses: Record<string, string | null> = {};
  transport.setAddress = (id, address) => {
    if (address !== null) parseAddress('address', address);
    if (id !== transport.id) addresses[id] = address;
  };
  return { transport, addresses };
}

describe('members with an address that the transport cannot parse', () => {
  const wrong = { id: 'd', address: '10.0.0.9' };
  const named = { code: 'invalid-option', message: expect.stringContaining('.d is "10.0.0.9"; it must be host:port') };

  it('are rejected as initial members', () => {
    expect(() => checkMembers({ a: null, d: '10.0.0.9' }, 'a', transport().transport)).toThrow(
      expect.objectContaining(named),
    );
  });

  it.each([
    ['added', { type: 'add', member: wrong, role: 'learner' }],
    ['set as voters', { type: 'set', voters: [wrong], learners: [] }],
    ['set as learners', { type: 'set', voters: [], learners: [wrong] }],
  ] as const)('are rejected when %s', (_, change) => {
    const { transport: checking, addresses } = transport();
    expect(() => checkChange(change, checking)).toThrow(expect.objectContaining(named));
    expect(addresses).toEqual({});
  });

  it('do not stop `setAddresses` from registering the other members', () => {
    const { transport: reaching, addresses } = transport();
    setAddresses(reaching, [wrong, { id: 'e', address: '10.0.0.9:7000' }]);
    expect(addresses).toEqual({ e: '10.0.0.9:7000' });
  });
});

describe('the first step of a membership change', () => {
  /** Parses `id:address` pairs such as `a:x b:y`. */
  const members = (text: string) => {
    const words = text.split(' ').filter((word) => word !== '');
    return words.map((word) => ({ id: word[0]!, address: word.slice(2) }));
  };
  const membership = (voters: string, learners = '') => ({ voters: members(voters), learners: members(learners) });

  it.each([
    ['adds new members as learners, sorted by id', ['a:x', 'c:x'], ['a:x d:x', 'b:x'], ['a:x', 'b:x c:x d:x']],
    ['updates the addresses of learners', ['a:x', 'b:x c:x'], ['a:x b:y', 'c:x'], ['a:x', 'b:y c:x']],
    ['does not change the addresses of voters', ['a:x b:x'], ['a:y b:x'], null],
    ['is skipped when a voter is only demoted to learner', ['a:x b:x'], ['a:x', 'b:y'], null],
  ] as const)('%s', (_, from, to, step) => {
    const [current, target] = [from, to].map(([voters, learners]) => membership(voters, learners));
    expect(withNewLearners(current!, target!)).toEqual(step === null ? null : membership(step[0], step[1]));
  });
});

const named = (...ids: string[]) => ids.map((id) => ({ id, address: null }));

describe('member lists', () => {
  it('`checkMembers` accepts 64 members', () => {
    const most = Object.fromEntries(Array.from({ length: 64 }, (_, i) => [`m${i}`, null]));
    expect(checkMembers(most, 'm0', null)).toHaveLength(64);
  });

  it('the initial members must include the local node', () => {
    expect(() => checkMembers({ b: null }, 'a', null)).toThrow(
      "it must be a record that includes this node, such as { a: 'host:port' }",
    );
  });

  it('a node that is missing from fixed members is not told to join', () => {
    expect(() => checkMembers({ b: null }, 'a', null)).toThrow(/the same on all members from their first start$/);
  });

  it('a member listed as both voter and learner in a `set` change becomes a voter', () => {
    const change = { type: 'set', voters: named('a', 'b'), learners: named('b', 'c') } as const;
    const target = { voters: named('a', 'b'), learners: named('c') };
    expect(targetOf({ voters: named('a'), learners: [] }, change)).toEqual(target);
  });

  it('a learner is removed even if the voters are unchanged', () => {
    const target = { voters: named('a'), learners: [] };
    expect(nextMembers({ voters: named('a'), learners: named('b') }, target, () => true)).toEqual(target);
  });

  it('`parseMembership` rejects a member that is both voter and learner', () => {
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
  ] as const)('`checkChange` resolves %j to %s', (change, as) => {
    expect(checkChange(change, reaching)).toEqual({ type: 'add', member, as });
  });

  it('`checkChange` rejects an unknown role', () => {
    const change = { type: 'add', member, role: 'leader' as 'voter' } as const;
    expect(() => checkChange(change, reaching)).toThrow(`role is "leader"; it must be 'voter' or 'learner'`);
  });
});
