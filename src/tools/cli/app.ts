/** The parts of an app that a CLI command can open. The command names the app by a URL, in `QUORATE_URL` or `--to`. */
import { qualifierIn } from '../../engines/sql/locate.ts';
import type { Query } from '../../engines/sql/query.ts';
import type { AppEngine } from '../../services/app/app.ts';
import { sagasUnsupportedError } from '../../services/app/create-app.ts';
import { GROUP } from '../../services/app/embedded/state.ts';
import { openPool } from '../../services/app/node/databases.ts';
import { findSchema, parseTableNaming } from '../../services/app/node/layout.ts';
import {
  readAppUrl,
  appTableNames,
  type ClusterLocation,
  type ServerLocation,
} from '../../services/app/node/location.ts';
import { connectAppMembers } from '../../services/app/node/member.ts';
import { openEngine } from '../../services/app/node/open.ts';
import type { ConnectStoreOptions } from '../../services/coordination/node/member.ts';
import { usageError } from './shell.ts';
import type { AppUrl, StoreChoice } from './store/choice.ts';
import { findGroup } from './store/groups.ts';
import { CLI_POOL_SETTINGS, COMMAND_TIMEOUT, requireTable } from './transactions/load.ts';

type PartName = 'store' | 'jobs' | 'streams' | 'transactions';

/** An open part of an app. Disposing of it closes the whole engine. */
type OpenPart<Name extends PartName> = NonNullable<AppEngine[Name]> & AsyncDisposable;

async function readLocation({ name, url }: AppUrl): Promise<ClusterLocation | ServerLocation> {
  const location = await readAppUrl(url, { name, error: usageError });
  if (location.engine !== 'memory') return location;
  throw usageError(`${name} is memory:, which no other process can reach; use sqlite:FILE or quorate://a=HOST:PORT`);
}

/** Returns the cluster members in an app URL. @throws UsageError */
export async function readMembers(app: AppUrl): Promise<ClusterLocation> {
  const location = await readLocation(app);
  if (location.engine === 'embedded') return location;
  const actual = `${app.name} names ${location.url.split(':')[0]}`;
  throw usageError(
    `this command needs members, as in quorate://a=HOST:PORT, but ${actual}; use the tools of that engine`,
  );
}

/**
 * Opens a part of an app that runs on a database or Redis. Returns `null` if the command names no such app.
 *
 * @throws UsageError
 */
export async function openServerPart<Name extends PartName>(
  name: Name,
  { app }: Pick<StoreChoice, 'app'>,
): Promise<OpenPart<Name> | null> {
  if (app === undefined) return null;
  const location = await readLocation(app);
  if (location.engine === 'embedded') return null;
  if (location.engine === 'redis' && name === 'transactions') throw sagasUnsupportedError();
  if (location.engine === 'sql' && app.name !== '--to') await requireApp(location, app);
  return getPart(await openEngine(location, COMMAND_TIMEOUT), name);
}

/** Throws unless the app's tables exist. Otherwise opening a misspelt URL would create an empty app. */
async function requireApp(location: ServerLocation, { name }: AppUrl): Promise<void> {
  const { url, prefix, tls } = location;
  const { database, close } = await openPool(url, {
    ...CLI_POOL_SETTINGS,
    source: { name, error: usageError },
    tls: tls ?? false,
  });
  const remedy = `check ${name} and its prefix, or run your app once to create the tables`;
  const findQualifier = async (query: Query): Promise<string> =>
    qualifierIn(database.dialect, await findSchema(database, query, parseTableNaming(location)));
  await requireTable(database, `${appTableNames(prefix).jobs}_jobs`, remedy, findQualifier).finally(close);
}

/**
 * Connects to a part that is hosted by cluster members, within an app or standalone.
 *
 * @param connectStandalone - used if the members run the part in its own group
 * @throws the errors of {@link findGroup}
 */
export async function openMemberPart<Name extends PartName, Options extends ConnectStoreOptions>(
  name: Name,
  choice: Pick<StoreChoice, 'app'>,
  options: Options,
  connectStandalone: (options: Options) => Promise<OpenPart<Name>>,
): Promise<OpenPart<Name>> {
  const part: PartName = name;
  const { group } = await findGroup(options, part === 'transactions' ? 'state' : part, choice);
  return group === GROUP ? getPart(await connectAppMembers(options), name) : connectStandalone({ ...options, group });
}

function getPart<Name extends PartName>(engine: AppEngine, name: Name): OpenPart<Name> {
  return Object.assign(engine[name]!, { [Symbol.asyncDispose]: () => engine.close() });
}
