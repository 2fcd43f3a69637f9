import { shown, wrong } from './shell.js';

/** The verbs of a command, such as those of `jobs`. */
export interface Grammar<Verb extends string> {
  readonly command: string;
  /** What follows each verb: in words, and how many arguments that is. The first verb may be left out. */
  readonly verbs: Readonly<Record<Verb, readonly [takes: string, least: number, most: number]>>;
  /** Which verbs take an option, unless all do. */
  readonly takenBy: Readonly<Record<string, readonly NoInfer<Verb>[] | undefined>>;
}

/** The verb of a call, and what follows it. @throws UsageError */
export function verbOf<Verb extends string>(
  grammar: Grammar<Verb>,
  { values, positionals }: { readonly values: object; readonly positionals: readonly string[] },
): [verb: Verb, operands: string[]] {
  const { command, verbs, takenBy } = grammar;
  const names = Object.keys(verbs);
  const [given = names[0]!, ...operands] = positionals;
  if (!names.includes(given)) throw wrong(`${command} needs one of ${names.join(', ')}, found ${shown(given)}`);
  const verb = given as Verb;
  const stray = Object.keys(values).find((name) => takenBy[name]?.includes(verb) === false);
  if (stray !== undefined) throw wrong(`--${stray} is not an option of ${command} ${verb}`);
  const [, least, most] = verbs[verb];
  if (operands.length < least || operands.length > most) throw wrongOperands(grammar, verb, operands);
  return [verb, operands];
}

/** Says what a verb takes. */
export function wrongOperands<Verb extends string>(
  { command, verbs }: Grammar<Verb>,
  verb: Verb,
  operands: readonly string[],
): Error {
  return wrong(`${command} ${verb} takes ${verbs[verb][0]}, found ${operands.map(shown).join(' ') || 'nothing'}`);
}
