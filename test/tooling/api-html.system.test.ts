import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inflateSync } from 'node:zlib';
import { Application, TSConfigReader } from 'typedoc';
import { afterAll, beforeAll, expect, it } from 'vitest';
import engine from '../../scripts/search/query.js';
import options from '../../typedoc.config.js';

/** Has the names of `quorate/raft`, so that the real guides apply. */
const SOURCE = `
import { Emitter } from './emitter.js';
export interface RaftNodeOptions { rarelyUsed?: 1; members?: 1; journal: 1 }
export interface RaftNodeEvents {
  /** The leader changed. */
  leader: [id: string];
}
/** @group Inner */
export declare class Base extends Emitter<RaftNodeEvents> { propose(): void }
/** One server. */
export declare class RaftNode extends Base {
  static open(options: RaftNodeOptions): RaftNode;
  /** @deprecated Use \`propose\`. */
  submit(): void;
}
/** A machine.\n@group Machine */
export declare class RaftMachine { step(): void }
/** Seeds.\n@deprecated Use \`open\`. */
export declare function seed(): void;
`;

const folder = mkdtempSync(join(tmpdir(), 'api-html-'));
const page = (path: string): string => readFileSync(join(folder, 'out', `${path}.html`), 'utf8');

beforeAll(async () => {
  const tsconfig = join(folder, 'tsconfig.json');
  writeFileSync(tsconfig, JSON.stringify({ compilerOptions: { lib: ['es5'], types: [] } }));
  writeFileSync(join(folder, 'raft.ts'), SOURCE);
  writeFileSync(join(folder, 'root.ts'), "export { RaftNode, RaftMachine } from './raft.js';");
  writeFileSync(join(folder, 'emitter.ts'), 'export class Emitter<Events> {}');
  const settings = {
    ...options,
    tsconfig,
    entryPoints: [join(folder, 'raft.ts'), join(folder, 'root.ts')],
    projectDocuments: ['docs/guide/raft.md'],
    logLevel: 'Error' as const,
    out: join(folder, 'out'),
  };
  const app = await Application.bootstrapWithPlugins(settings, [new TSConfigReader()]);
  await app.generateOutputs((await app.convert())!);
}, 60_000);

afterAll(() => {
  rmSync(folder, { recursive: true });
});

function readSearchData(): { rows: { name: string; parent?: string; url: string }[]; index: string } {
  const [, base64 = ''] = readFileSync(join(folder, 'out/assets/search.js'), 'utf8').split('"');
  return JSON.parse(inflateSync(Buffer.from(base64, 'base64')).toString()) as ReturnType<typeof readSearchData>;
}

/** The addresses of the results, best first. */
function search(query: string): string[] {
  const { rows, index } = readSearchData();
  const results = engine.loadJSON(index).search(query);
  return results.map(({ id }) => rows[Number(id)]!.url);
}

it('a class page links to its guide, which is a page of the reference', () => {
  expect(page('classes/raft.RaftNode')).toMatch(/Guides:.*href="..\/documents\/Raft.html"/);
  expect(page('documents/Raft')).toContain('a replicated log');
});

it('a class page lists the events that it inherits, with their arguments', () => {
  expect(page('classes/raft.RaftNode')).toMatch(/>leader<\/a> <code>\(id: string\)<\/code>: The leader changed/);
});

it('required options come first, then those that the guides set', () => {
  const names = page('interfaces/raft.RaftNodeOptions').match(/(?<=<h3[^>]* id=")(journal|members|rarelyused)/g);
  expect(names).toEqual(['journal', 'members', 'rarelyused']);
});

it.each(['raft', 'root'])('the page of the module %s marks a machine for the visibility filter', (module) => {
  expect(page(`modules/${module}`)).toMatch(/<dt class="[^"]*tsd-is-machine[^"]*" id="raftmachine"/);
});

it('the search has each name once, and no machine, inner or deprecated name', () => {
  const names = readSearchData().rows.filter(({ parent }) => parent !== undefined);
  expect(names.map(({ parent, name }) => `${parent}.${name}`).sort()).toEqual([
    '.raft',
    '.root',
    'raft.RaftNode',
    'raft.RaftNode.open',
    'raft.RaftNode.propose',
    'raft.RaftNodeEvents',
    'raft.RaftNodeEvents.leader',
    'raft.RaftNodeOptions',
    'raft.RaftNodeOptions.journal',
    'raft.RaftNodeOptions.members',
    'raft.RaftNodeOptions.rarelyUsed',
  ]);
});

it.each([
  ['RaftNode', 'classes/raft.RaftNode.html'],
  ['RaftNode.open', 'classes/raft.RaftNode.html#open'],
  ['node.propose', 'classes/raft.RaftNode.html#propose'],
  ['rarelyUsed', 'interfaces/raft.RaftNodeOptions.html#rarelyused'],
  ['quorate/raft', 'modules/raft.html'],
  ['stale reads', 'documents/Raft.html#linearizable-reads'],
])('the first result for %s is %s', (query, address) => {
  expect(search(query)[0]).toBe(address);
});

it('the search finds a class by the headings of the sections that use it', () => {
  expect(search('replicated logs').slice(0, 3)).toContain('classes/raft.RaftNode.html');
});

it('the search ranks a class above its options type and its members', () => {
  expect(search('node').find((address) => address.includes('RaftNode'))).toBe('classes/raft.RaftNode.html');
});
