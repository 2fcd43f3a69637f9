import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Application, IndexEvent, TSConfigReader } from 'typedoc';
import { afterAll, beforeAll, expect, it } from 'vitest';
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
let index: IndexEvent;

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
  app.renderer.on(IndexEvent.PREPARE_INDEX, (event) => (index = event));
  await app.generateOutputs((await app.convert())!);
}, 60_000);

afterAll(() => {
  rmSync(folder, { recursive: true });
});

function searchResult(name: string): { boost: number; fields: Record<string, string> } {
  const at = index.searchResults.findIndex((result) => result.name === name);
  return { boost: index.searchResults[at]!.relevanceBoost!, fields: index.searchFields[at]! };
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
  expect(index.searchFields.map(({ qualified }) => qualified).sort()).toEqual([
    'Raft',
    'RaftNode',
    'RaftNode.open',
    'RaftNode.propose',
    'RaftNodeEvents',
    'RaftNodeEvents.leader',
    'RaftNodeOptions',
    'RaftNodeOptions.journal',
    'RaftNodeOptions.members',
    'RaftNodeOptions.rarelyUsed',
    'raft',
    'root',
  ]);
});

it('the search finds a class by the headings of the sections that use it', () => {
  expect(searchResult('RaftNode').fields['topics']).toContain('a replicated log');
});

it('the search ranks a class above its options type, a method and a property, in that order', () => {
  const boosts = ['RaftNode', 'RaftNodeOptions', 'open', 'journal'].map((name) => searchResult(name).boost);
  expect(boosts).toEqual([...new Set(boosts)].sort((a, b) => b - a));
});
