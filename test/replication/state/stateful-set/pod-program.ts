// Runs the `quorate` CLI, with pod names resolved from a file instead of cluster DNS.
import { readFileSync } from 'node:fs';
import { resolvePodsBy } from './fake-dns.ts';

resolvePodsBy((pod) => (JSON.parse(readFileSync(process.env['DNS_FILE']!, 'utf8')) as Record<string, string>)[pod]);
await import('../../../../src/tools/cli/main.ts');
