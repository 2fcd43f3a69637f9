/** Reads the label and the known limits of each import path from the manual, for the API reference. */
import { readFileSync } from 'node:fs';

const page = readFileSync(new URL('../docs/guide/stability.md', import.meta.url), 'utf8');

/** The label of each import path. */
export const labels = new Map(
  Array.from(page.matchAll(/^\| `(.+)` +\| (\w+) +\|$/gm), ([, path, label]) => [path, label]),
);

/** The known limits. Their links are relative to the guides, so only the link text is kept. */
export const knownLimits = Array.from(page.matchAll(/^- (`[^:]+`): (.+)$/gm), ([, paths = '', text = '']) => ({
  paths: paths.replaceAll('`', '').split(', '),
  text: text.replace(/\[([^\]]+)\]\([^)]+\)/g, '$1'),
}));

/** @type {Record<string, string>} */
const MEANINGS = {
  stable:
    '**Stable.** Its last source audit found no silent wrong result and only rare outages, and it passes the stress scenarios that apply to it.',
  beta: '**Beta.** The compatibility promise applies, but there is less evidence of correctness than for a stable path.',
};

/**
 * @param {string} path such as `quorate/raft`
 * @returns {string} Markdown; empty if the manual does not list the path
 */
export function describeStability(path) {
  const meaning = MEANINGS[labels.get(path) ?? ''] ?? '';
  const limits = knownLimits.filter(({ paths }) => paths.includes(path)).map(({ text }) => `- ${text}`);
  return limits.length === 0 ? meaning : `${meaning} Known limits:\n\n${limits.join('\n')}`;
}
