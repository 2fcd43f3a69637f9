import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { buildPlayground } from '../../../scripts/site/playground.ts';

it('the playground is smaller than 170 kB when gzipped', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-playground-'));
  try {
    await buildPlayground(folder);
    const files = readdirSync(folder);
    expect(files.sort()).toEqual(['index.html', 'logo.svg', 'playground.css', 'playground.js']);
    const bytes = files.reduce((sum, file) => sum + gzipSync(readFileSync(join(folder, file))).length, 0);
    expect(bytes).toBeLessThan(170_000);
  } finally {
    rmSync(folder, { recursive: true });
  }
});
