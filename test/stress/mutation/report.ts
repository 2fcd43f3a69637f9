interface Position {
  readonly line: number;
  readonly column: number;
}

interface ReportedMutant {
  readonly status: string;
  readonly replacement: string;
  readonly location: { readonly start: Position; readonly end: Position };
}

/** The part of Stryker's JSON report that we read. Lines and columns count from 1. */
export interface StrykerReport {
  readonly files: Readonly<Record<string, { readonly source: string; readonly mutants: readonly ReportedMutant[] }>>;
}

/** One mutant and its fate. */
export interface MutantResult {
  readonly file: string;
  readonly line: number;
  /** `caught` includes crashes. `timed out` is a hang, unless the machine became busier during the run. */
  readonly verdict: 'caught' | 'timed out' | 'survived' | 'not covered';
  readonly original: string;
  readonly replacement: string;
}

const VERDICTS: Readonly<Record<string, MutantResult['verdict']>> = {
  Timeout: 'timed out',
  Survived: 'survived',
  NoCoverage: 'not covered',
};

const onOneLine = (code: string): string => code.replace(/\s+/g, ' ');

/** The mutants that Stryker tried, in source order. */
export function resultsOf({ files }: StrykerReport): MutantResult[] {
  return Object.entries(files).flatMap(([file, { source, mutants }]) => {
    const lines = source.split(/(?<=\n)/);
    const offsetOf = ({ line, column }: Position): number => lines.slice(0, line - 1).join('').length + column - 1;
    return mutants
      .filter(({ status }) => status !== 'Ignored')
      .sort((a, b) => offsetOf(a.location.start) - offsetOf(b.location.start))
      .map(({ status, replacement, location: { start, end } }) => ({
        file,
        line: start.line,
        verdict: VERDICTS[status] ?? 'caught',
        original: onOneLine(source.slice(offsetOf(start), offsetOf(end))),
        replacement: onOneLine(replacement),
      }));
  });
}

export function formatResult({ file, line, verdict, original, replacement }: MutantResult): string {
  const shorten = (code: string): string => (code.length > 110 ? `${code.slice(0, 109)}…` : code);
  return `${file}:${line} ${verdict}\n  - ${shorten(original)}\n  + ${shorten(replacement)}`;
}
