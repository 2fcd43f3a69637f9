import { expect, it, vi } from 'vitest';
import { listEntries } from '../../../../src/services/coordination/zookeeper/listing.js';
import { Paths } from '../../../../src/services/coordination/zookeeper/paths.js';

const statAt = (revision: number) => ({ mzxid: Buffer.of(0, 0, 0, 0, 0, 0, 0, revision) }) as never;

/** Watched nodes at revision 5, which give these answers about children in turn. Each key has revision 9 and no data. */
function open(...answers: unknown[]) {
  const nodes = {
    children: async () => answers.shift(),
    stat: async () => statAt(9),
    read: async () => [undefined, statAt(9)],
    remove: vi.fn(),
    write: vi.fn(),
  };
  const reader = { nodes: nodes as never, paths: new Paths('/r'), watch: () => () => {} };
  return { nodes, list: (prefix: string, limit = Infinity) => listEntries(reader, prefix, limit, statAt(5)) };
}

it('has the key and revision of a folder that is created while it looks', async () => {
  expect(await open(null, [['=a']]).list('f/')).toMatchObject({ entries: [{ key: 'f/a', text: '' }], revision: 9n });
});

it('leaves out the nodes of other programs', async () => {
  expect((await open([['=%', 'other', '=a']]).list('')).entries).toMatchObject([{ key: 'a' }]);
});

it('keeps to its limit after empty folders', async () => {
  const { list } = open([['+a', '+b', '=c', '=d', '=e']], [[]], [[]]);
  expect((await list('', 2)).entries).toMatchObject([{ key: 'c' }, { key: 'd' }]);
});

it.each([
  ['locks', 3],
  ['unused', 0],
])('removes an empty folder in %s at once, if it still has version %i', async (name, version) => {
  const { list, nodes } = open([['+a']], [[], { numChildren: 0, dataLength: 0, version }]);
  await list(`${name}/`);
  expect(nodes.remove.mock.calls).toEqual([[`/r/+${name}/+a`, version]]);
});
