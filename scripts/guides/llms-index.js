/**
 * The text of `llms.txt`, the index of the guides for assistants (https://llmstxt.org). `npm run docs:index` writes the
 * file.
 */
import { sections } from './manual.js';

const INTRODUCTION = `# quorate

> A TypeScript library of distributed-systems primitives: load balancers, consistent hashing, failure detectors, quorums, and Raft and Paxos over any transport. Replicated state, locks, calls, jobs, streams and transactions are built on them.

The package is not on npm yet: [install it from a clone or a tarball](docs/guide/getting-started.md#install). Import each primitive from its own path, such as \`quorate/raft\`. Links are relative to this file. \`docs/examples\` has a short program for each class and function, on one page for each import path.
`;

const OPTIONAL = `## Optional

- [Performance](docs/performance.md): Measured rates and latencies, beside those of other libraries and servers.
- [Architecture](docs/architecture.md): How the code is built.
- [Changelog](CHANGELOG.md): What is new in each release.
`;

export function llmsIndex() {
  const lists = sections.map(({ title, guides }) => `## ${title}\n\n${guides.map(lineOf).join('')}`);
  return [INTRODUCTION, ...lists, OPTIONAL].join('\n');
}

/** @param {import('./manual.js').Guide} guide */
function lineOf({ path, title, description, api }) {
  const imports = api.length === 0 ? '' : ` Imports: ${api.map((name) => `quorate/${name}`).join(', ')}.`;
  return `- [${title}](docs/${path}): ${description}${imports}\n`;
}
