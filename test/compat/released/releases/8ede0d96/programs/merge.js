// Values that merge, by hand and by replicas, and the comparison of two replicas.
import assert from 'node:assert/strict';
import { counter, growingCounter, map, MergeState, multiRegister, register, set } from 'quorate/merge';
import { answerComparison, beginComparison, RangeSet } from 'quorate/merge/ranges';
import { openMergeReplica } from 'quorate/merge/replica';
import { MemoryNetwork } from 'quorate/transport/memory';
import { done, hasFields, until } from '../../../program-support/tools.js';

const shape = {
  visits: counter(),
  billed: growingCounter(),
  title: register(),
  draft: multiRegister(),
  tags: set(),
  likes: map(counter()),
};
const [a, b] = ['a', 'b'].map((id) => new MergeState(shape, { id }));
a.data.likes.get('post').add(5);
a.data.tags.add('new').add('old');
a.data.title.set('first');
assert.equal(b.merge(a.takeDelta()), true);
assert.equal(a.takeDelta(), null);
a.data.likes.delete('post');
b.data.likes.get('post').add(2);
a.data.tags.delete('new');
a.data.tags.delete('old');
b.data.tags.add('new');
b.data.title.set('second');
for (const [at, { data }] of [a, b].entries()) {
  data.visits.add(2 + at);
  data.draft.set(`draft ${at}`);
}
assert.throws(() => a.data.billed.add(-1));
a.merge(b.encode());
b.merge(a.encode());
for (const { visits, title, draft, tags, likes } of [a.data, b.data]) {
  assert.deepEqual(
    [visits.value, title.get(), draft.get().toSorted(), [...tags]],
    [5, 'second', ['draft 0', 'draft 1'], ['new']],
  );
  assert.deepEqual([likes.keys(), likes.get('post').value], [['post'], 2]);
}

const network = new MemoryNetwork();
const open = (id) =>
  openMergeReplica({ transport: network.transport(id), members: { a: null, b: null }, shape, compareEveryMs: 100 });
const [x, y] = [await open('a'), await open('b')];
let changes = 0;
y.on('change', () => changes++);
x.data.visits.add(1);
await x.flush();
await until('b has it', () => y.data.visits.value === 1 && changes > 0);
x.setMembers({ a: null, b: null, c: null });
const z = await openMergeReplica({
  transport: network.transport('c'),
  members: { a: null, c: null },
  shape,
  compareEveryMs: 100,
});
await until('a new member gets all', () => z.data.visits.value === 1);
hasFields(z.status(), { peers: 'array', entries: 'number', droppedTransfers: 'number' });
await Promise.all([x, y, z].map((replica) => replica.close()));

const [here, there] = [new RangeSet(), new RangeSet()];
for (let n = 0; n < 1000; n++) for (const ranges of [here, there]) ranges.set(`user:${n}`, 'version 1');
here.set('user:7', 'version 2');
const differing = new Set();
for (let [message, side] = [beginComparison(here), there]; message !== null; side = side === there ? here : there) {
  const { keys, reply } = answerComparison(side, message);
  for (const key of keys) differing.add(key);
  message = reply;
}
assert.deepEqual([...differing], ['user:7']);
done();
