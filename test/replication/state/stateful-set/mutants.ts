import type { Mutant } from '../../../mutants.js';

const pods = 'test/replication/state/stateful-set/pods.system.test.ts';
const volumes = 'test/replication/state/stateful-set/volumes.test.ts';
const clones = 'test/replication/state/stateful-set/clones.test.ts';
const folder = 'replication/state/stateful-set';

/** Bugs by which pods lose writes or their quorum, or begin a second cluster. */
export const statefulSetMutants: readonly Mutant[] = [
  {
    name: 'a clone dials the original',
    suite: clones,
    file: `${folder}/pod.ts`,
    find: '[options.transport, gate]',
    replace: '[options.transport]',
  },
  {
    name: 'a clone sends its clients to the original',
    suite: clones,
    file: `${folder}/pod.ts`,
    find: '[options.transport, gate]',
    replace: '[gate]',
  },
  {
    name: 'lets a blank volume take part as soon as it hears of a cluster',
    suite: volumes,
    file: `${folder}/decisions.ts`,
    find: 'pod.volume.founding?.includes(volume.id) === true',
    replace: 'pod.volume.founding !== null',
  },
  {
    name: 'welcomes a blank volume while a member has its name',
    suite: pods,
    file: `${folder}/steps.ts`,
    find: "  await node.changeMembers({ type: 'remove', member: id }, { signal });",
    replace: "  if (type === 'remove') await node.changeMembers({ type: 'remove', member: id }, { signal });",
  },
  {
    name: 'welcomes without making sure that it still leads',
    suite: pods,
    file: `${folder}/steps.ts`,
    find: "if (type === 'welcome') await node.read({ signal });",
    replace: '',
  },
  {
    name: 'believes the note of a journal that was deleted',
    suite: volumes,
    file: `${folder}/volume.ts`,
    find: 'return lastIndex > 0 ? noted : { id: newId, founding: null };',
    replace: 'return noted;',
  },
  {
    name: 'lets every pod vote',
    suite: pods,
    file: `${folder}/set.ts`,
    find: '< 2 * set.founders - 1',
    replace: '< Infinity',
  },
  {
    name: 'removes a silent founder',
    suite: pods,
    file: `${folder}/decisions.ts`,
    find: "isFounder(set, id) ? null : { type: 'remove', id }",
    replace: "{ type: 'remove', id }",
  },
  {
    name: 'founds without looking for data above the founders',
    suite: pods,
    file: `${folder}/pod.ts`,
    find: '...(isFirst ? firstPods(set, 2 * set.founders) : [])',
    replace: '',
  },
  {
    name: 'lets the logs of two clusters meet',
    suite: pods,
    file: `${folder}/gate.ts`,
    find: "cluster === '' ? name : `${name}@${cluster}`",
    replace: 'name',
  },
  {
    name: 'dials only the founders while it waits',
    suite: pods,
    file: `${folder}/pod.ts`,
    find: 'const wanted = [...leaders, ',
    replace: 'const wanted = [',
  },
];
