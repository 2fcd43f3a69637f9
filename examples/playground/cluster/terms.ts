const HUES = ['var(--term-1)', 'var(--term-2)', 'var(--term-3)', 'var(--term-4)', 'var(--term-5)', 'var(--term-6)'];

/** The color of a term, to show which leader an entry came from. */
export function termColor(term: number): string {
  return term === 0 ? 'var(--muted)' : HUES[(term - 1) % HUES.length]!;
}
