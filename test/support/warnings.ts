import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished, vi } from 'vitest';

/** A warning passed to `process.emitWarning`. */
export interface Warning {
  readonly message: string;
  readonly code?: string;
  readonly detail?: string;
}

/** Collects the library's warnings until the end of the test, instead of printing them. */
export function catchWarnings(): Warning[] {
  const warnings: Warning[] = [];
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((message, options?: unknown) => {
    const { type, ...more } = Object(options) as { readonly type?: string };
    if (type === 'QuorateWarning') warnings.push({ message: String(message), ...more });
  });
  onTestFinished(() => spy.mockRestore());
  return warnings;
}

/**
 * Collects the library's warnings from processes started from now on. The returned function stops collecting and
 * returns the warnings.
 */
export function catchWarningsOfChildren(): () => string[] {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-warnings-'));
  const file = (process.env['NODE_REDIRECT_WARNINGS'] = join(folder, 'warnings'));
  return () => {
    delete process.env['NODE_REDIRECT_WARNINGS'];
    const text = readFileSync(file, { encoding: 'utf8', flag: 'a+' });
    rmSync(folder, { recursive: true });
    return text.match(/.*(Quorate|MaxListenersExceeded)Warning.*/g) ?? [];
  };
}
