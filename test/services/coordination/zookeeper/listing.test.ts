import { expect, it, vi } from 'vitest';
import { listEntries } from '../../../../src/services/coordination/zookeeper/listing.ts';
import { ZnodePaths } from '../../../../src/services/coordination/zookeeper/paths.ts';

const statAt = (revision: number) => ({ mzxid: Buffer.of(0, 0, 0, 0, 0, 0, 0, revision) }) as never;

/**
 * Mocks watched nodes at revision 5. Successive `children` calls return `answers`. Every key has revision 9 and no
 * data.
 */
function open(...answers: unknown[]) {
  const nodes = {
    children: async () => answers.shift(),
    stat: async () => statAt(9),
    read: async () => [undefined, statAt(9)],
    remove: vi.fn(),
    write: vi.fn(),
  };
  const reader = { nodes: nodes as never, paths: new ZnodePaths('/r'), watch: () => () => {} };
  return { nodes, list: (prefix: string, limit = Infinity) => listEntries(reader, prefix, limit, statAt(5)) };
}

it('a listing includes the key and revision from a folder that is created concurrently', async () => {
  expect(await open(null, [['=a']]).list('f/')).toMatchObject({ entries: [{ key: 'f/a', text: '' }], revision: 9n });
});

it('a listing ignores nodes created by other applications', async () => {
  expect((await open([['=%', 'other', '=a']]).list('')).entries).toMatchObject([{ key: 'a' }]);
});

it('a listing fills its limit exactly after skipping empty folders', async () => {
  const { list } = open([['+a', '+b', '=c', '=d', '=e']], [[]], [[]]);
  expect((await list('', 2)).entries).toMatchObject([{ key: 'c' }, { key: 'd' }]);
});

it.each([
  ['locks', 3],
  ['unused', 0],
])('a listing deletes an empty folder under %s, passing the expected node version %i', async (name, version) => {
  const { list, nodes } = open([['+a']], [[], { numChildren: 0, dataLength: 0, version }]);
  await list(`${name}/`);
  expect(nodes.remove.mock.calls).toEqual([[`/r/+${name}/+a`, version]]);
});

it('a listing decodes reserved URI characters in the names of keys and folders', async () => {
  const { list } = open([['+user%3A1']], [['=a%40b%3F']]);
  expect((await list('')).entries).toMatchObject([{ key: 'user:1/a@b?' }]);
});
