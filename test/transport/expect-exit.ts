import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { bundle } from '../e2e/process/bundle.ts';

/** Runs a program whose imports are relative to the project root. Rejects if it does not exit within 15 s. */
export async function expectExit(program: string): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-ends-'));
  try {
    const source = join(folder, 'program.ts');
    writeFileSync(source, program.replaceAll("from './", `from '${resolve('.')}/`));
    await bundle(folder, [source]);
    execFileSync(process.execPath, [join(folder, 'program.mjs')], { stdio: 'pipe', timeout: 15_000 });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
