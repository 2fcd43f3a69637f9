import { onTestFinished, vi } from 'vitest';

/** A warning of the process. */
export interface Warning {
  readonly message: string;
  readonly code?: string;
  readonly detail?: string;
}

/** The library's warnings from now until the end of the test. They are not printed. */
export function catchWarnings(): Warning[] {
  const warnings: Warning[] = [];
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((message, options?: unknown) => {
    const { type, ...more } = Object(options) as { readonly type?: string };
    if (type === 'QuorateWarning') warnings.push({ message: String(message), ...more });
  });
  onTestFinished(() => spy.mockRestore());
  return warnings;
}
