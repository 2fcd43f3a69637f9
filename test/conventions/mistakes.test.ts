import { readdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { QuorateError } from 'quorate/core';
import { resetWarnings } from '../../src/core/report.ts';
import { catchWarnings } from '../support/warnings.ts';
import type { Mistake, Mistakes } from './mistake.ts';

async function check([, call, outcome]: Mistake): Promise<void> {
  resetWarnings();
  const warnings = catchWarnings();
  const result = Promise.resolve().then(call);
  if ('gives' in outcome) return expect(await result).toEqual(outcome.gives);
  if ('refused' in outcome) {
    await expect(result).rejects.toThrow(QuorateError);
    return expect(result).rejects.toThrow(outcome.refused);
  }
  await result;
  expect(warnings.map(({ message }) => message)).toContainEqual(expect.stringContaining(outcome.warns));
}

for (const file of readdirSync(new URL('mistakes/', import.meta.url))) {
  const name = file.replace(/\.ts$/, '');
  const table = (await import(`./mistakes/${name}.ts`)) as { default: Mistakes };
  describe.each(Object.entries(table.default))(`${name}: %s`, (_, mistakes) => {
    for (const mistake of mistakes) it(mistake[0], () => check(mistake));
  });
}
