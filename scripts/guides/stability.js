/** Reads the label and the known limits of each import path from the manual, for the API reference. */
import { readdirSync, readFileSync } from 'node:fs';
import { entries } from '../entries.js';

const GUIDES = new URL('../../docs/guide/', import.meta.url);

/**
 * @param {string} file a guide
 * @param {string} heading the text of a second-level heading
 * @returns {string} the section's text; empty if the guide has no such section
 */
function readSection(file, heading) {
  const sections = readFileSync(new URL(file, GUIDES), 'utf8').split(/^## /m);
  return sections.find((section) => section.startsWith(`${heading}\n`)) ?? '';
}

/** The import paths that the manual lists as stable. */
export const stablePaths = Array.from(
  readSection('stability.md', 'Stable paths').matchAll(/`([^`]+)`/g),
  ([, path = '']) => path,
);

/** The label of each import path. */
export const labels = new Map(entries.map(({ name }) => [name, stablePaths.includes(name) ? 'stable' : 'beta']));

/**
 * The known limits of all guides. Their links are relative to the guides, so only the link text is kept. A bullet that
 * does not begin with its import paths has no `paths`.
 */
export const knownLimits = readdirSync(GUIDES, { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.md'))
  .sort()
  .flatMap((file) => [...readSection(file, 'Known limits').matchAll(/^- (?:(`[^:\n]+`): )?(.+)$/gm)])
  .map(([, paths, text = '']) => ({
    paths: paths?.replaceAll('`', '').split(', ') ?? [],
    text: text.replace(/\[([^\]]+)\]\([^)]+\)/g, '$1'),
  }));

/** @type {Record<string, string>} */
const MEANINGS = {
  stable:
    '**Stable.** It has had two source audits, has no known silent wrong result, and passes the stress scenarios that apply to it.',
  beta: '**Beta.** The compatibility promise applies, but there is less evidence of correctness than for a stable path.',
};

/**
 * @param {string} path such as `quorate/raft`
 * @returns {string} Markdown; empty if the package has no such path
 */
export function describeStability(path) {
  const meaning = MEANINGS[labels.get(path) ?? ''] ?? '';
  const limits = knownLimits.filter(({ paths }) => paths.includes(path)).map(({ text }) => `- ${text}`);
  return limits.length === 0 ? meaning : `${meaning} Known limits:\n\n${limits.join('\n')}`;
}
