// A replicated state on three members over TCP: commands, queries, a client, session tokens, the loss of the leader.
import assert from 'node:assert/strict';
import { positionsOf, Session, SessionReplica } from 'quorate/session-token';
import { counter, defineState, map, orderedMap, queue } from 'quorate/state';
import { connect, openMember } from 'quorate/state/node';
import { freeAddresses } from '../../../program-support/ports.js';
import { done, fails, folder, hasFields, until } from '../../../program-support/tools.js';

const bank = defineState(
  { accounts: map(), byDay: orderedMap(), transfers: queue(), count: counter() },
  {
    open: ({ accounts }, owner, money) => void accounts.set(owner, { money }),
    transfer({ accounts, byDay, transfers, count, context }, from, to, amount) {
      const [payer, payee] = [accounts.get(from), accounts.get(to)];
      accounts.set(from, { money: payer.money - amount });
      accounts.set(to, { money: payee.money + amount });
      if (payer.money < amount)
        throw Object.assign(new Error('not enough money'), { code: 'no-money', details: { from } });
      transfers.push(context.id);
      byDay.set(count.add(), amount);
      return { time: context.time, index: context.index, id: context.id, random: context.random() };
    },
    spoil: ({ accounts }) => void (accounts.get('ann').money = 0),
  },
  {
    money: ({ accounts }, owner) => accounts.get(owner)?.money,
    days: ({ byDay }, range) => [...byDay.entries(range)],
    oldest: ({ transfers }) => [transfers.peek(), transfers.size],
  },
);
const members = await freeAddresses('a', 'b', 'c');
const shared = { members, state: bank, secret: 'known to members and clients', cluster: 'bank' };
const all = await Promise.all(
  Object.keys(members).map((id) => openMember({ ...shared, id, directory: folder(), onWarning() {} })),
);
await Promise.all(all.map((member) => member.ready()));
const client = await connect({ ...shared, members: { b: members.b } });
await Promise.all([client.state.open('ann', 10), all[0].state.open('bob', 0)]);
const made = await Promise.all([1, 2, 3].map((amount) => client.state.transfer('ann', 'bob', amount)));
hasFields(made[0], { time: 'number', index: 'number', id: 'string', random: 'number' });
assert.equal(new Set(made.map(({ id }) => id)).size, 3);
const refusal = await fails(() => client.state.transfer('ann', 'bob', 100), 'no-money');
assert.deepEqual([refusal.message, refusal.details], ['not enough money', { from: 'ann' }]);
await assert.rejects(client.state.spoil());
assert.deepEqual(
  [await client.state.money('ann'), await client.state.money('bob'), await client.state.money('eve')],
  [4, 6, undefined],
);
assert.deepEqual(await client.state.days({ from: 1, to: 3, reverse: true }), [
  [2, 2],
  [1, 1],
]);
assert.deepEqual(await client.state.oldest(), [made[0].id, 3]);
assert.equal(typeof (await client.with({ reads: 'local' }).days({})), 'object');
await assert.rejects(client.with({ signal: AbortSignal.abort() }).money('ann'), { name: 'AbortError' });

await all[2].applied(() => all[2].state.open('eve', 1));
assert.equal(all[2].local.money('eve'), 1);
const session = new Session();
const [first, second] = all.map((member) => new SessionReplica(positionsOf(member), { timeoutMs: 15_000 }));
session.receive((await first.run(session.token, () => all[0].state.open('joe', 5))).token);
assert.equal((await second.run(session.token, () => all[1].local.money('joe'))).value, 5);

hasFields(all[0].status(), { role: 'string', problems: 'array', sessions: 'object' });
hasFields(client.status(), { members: 'array', leader: 'string', knownLeader: 'string|null' });
const leader = await until('a leader', () => all.find((member) => member.status().role === 'leader'));
await leader.stop();
await client.state.transfer('bob', 'ann', 6);
assert.equal(await client.state.money('ann'), 10);
await client.close();
await fails(() => client.state.money('ann'), 'closed');
await Promise.all(all.map((member) => member.close()));
done();
