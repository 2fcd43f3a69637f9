/** The parts of an app that a command can open. */
import { qualifierIn } from '../../io/sql/locate.js';
import type { Query } from '../../io/sql/query.js';
import type { AppEngine } from '../../services/app/app.js';
import { noSagas } from '../../services/app/create-app.js';
import { GROUP } from '../../services/app/embedded/state.js';
import { openPool } from '../../services/app/node/databases.js';
import { findSchema, namingOf } from '../../services/app/node/layout.js';
import { connectAppMembers } from '../../services/app/node/member.js';
import { openEngine } from '../../services/app/node/open.js';
import { readAppUrl, tablesOf, type MembersPlace, type ServerPlace } from '../../services/app/node/place.js';
import type { ConnectStoreOptions } from '../../services/coordination/node/member.js';
import { wrong } from './shell.js';
import type { AppUrl, StoreChoice } from './store/choice.js';
import { findGroup } from './store/groups.js';
import { FOR_ONE_COMMAND, LIMIT, requireTable } from './transactions/load.js';

type PartName = 'store' | 'jobs' | 'streams' | 'transactions';

/** An open part of an app. Disposing of it closes the whole engine. */
type OpenPart<Name extends PartName> = NonNullable<AppEngine[Name]> & AsyncDisposable;

async function placeAt({ name, url }: AppUrl): Promise<MembersPlace | ServerPlace> {
  const place = await readAppUrl(url, { name, error: wrong });
  if (place.engine !== 'memory') return place;
  throw wrong(`${name} is memory:, which no other process can reach; use sqlite:FILE or quorate://a=HOST:PORT`);
}

/** Returns the cluster members in an app URL. @throws UsageError */
export async function membersAt(app: AppUrl): Promise<MembersPlace> {
  const place = await placeAt(app);
  if (place.engine === 'embedded') return place;
  const found = `${app.name} names ${place.url.split(':')[0]}`;
  throw wrong(`this command needs members, as in quorate://a=HOST:PORT, but ${found}; use the tools of that engine`);
}

/**
 * Opens a part of an app that runs on a database or Redis. Returns `null` if the command names no such app.
 *
 * @throws UsageError
 */
export async function partOnServer<Name extends PartName>(
  name: Name,
  { app }: Pick<StoreChoice, 'app'>,
): Promise<OpenPart<Name> | null> {
  if (app === undefined) return null;
  const place = await placeAt(app);
  if (place.engine === 'embedded') return null;
  if (place.engine === 'redis' && name === 'transactions') throw noSagas();
  if (place.engine === 'sql' && app.name !== '--to') await requireApp(place, app);
  return partOf(await openEngine(place, LIMIT), name);
}

/** Throws unless the app's tables exist. Otherwise opening a misspelt URL would create an empty app. */
async function requireApp(place: ServerPlace, { name }: AppUrl): Promise<void> {
  const { url, prefix, tls } = place;
  const { database, close } = await openPool(url, {
    ...FOR_ONE_COMMAND,
    source: { name, error: wrong },
    tls: tls ?? false,
  });
  const remedy = `check ${name} and its prefix, or run your app once to create the tables`;
  const find = async (query: Query): Promise<string> =>
    qualifierIn(database.dialect, await findSchema(database, query, namingOf(place)));
  await requireTable(database, `${tablesOf(prefix).jobs}_jobs`, remedy, find).finally(close);
}

/**
 * Connects to a part that is hosted by cluster members, within an app or standalone.
 *
 * @param connectAlone - used if the members run the part in its own group
 * @throws the errors of {@link findGroup}
 */
export async function partOnMembers<Name extends PartName, Options extends ConnectStoreOptions>(
  name: Name,
  choice: Pick<StoreChoice, 'app'>,
  options: Options,
  connectAlone: (options: Options) => Promise<OpenPart<Name>>,
): Promise<OpenPart<Name>> {
  const part: PartName = name;
  const { group } = await findGroup(options, part === 'transactions' ? 'state' : part, choice);
  return group === GROUP ? partOf(await connectAppMembers(options), name) : connectAlone({ ...options, group });
}

function partOf<Name extends PartName>(engine: AppEngine, name: Name): OpenPart<Name> {
  return Object.assign(engine[name]!, { [Symbol.asyncDispose]: () => engine.close() });
}
