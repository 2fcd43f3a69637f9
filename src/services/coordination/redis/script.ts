/** The five Redis keys that hold the store, without their prefix. {@link SCRIPT} receives them as Lua's `KEYS`. */
export const KEYS = ['revision', 'keys', 'entries', 'sessions', 'owned'] as const;

/**
 * The Lua script that implements the store. Each call runs one operation atomically, after ending the sessions that
 * have expired by the server's clock. Each reply ends with the revisions before and after the call. A call that
 * changes keys publishes each key, and then these two revisions: see `RevisionPoller`.
 *
 * A user key is a key that callers read and write; it is not a Redis key. The hash `entries` maps each user key to its
 * revision, session and value, separated by spaces. The sorted set named `keys` (`SORTED` in Lua) holds the user keys,
 * `sessions` the expiry times, and `owned` the `SESSION KEY` pairs. Revisions follow the clock, so that they keep
 * rising even after writes are lost.
 *
 * `look` returns the current revision, `disown` detaches a user key from its session, and `refusal` returns the error
 * code of a failed write condition. `keep_keys` adds placeholder members, so that the five Redis keys always exist.
 */
export const SCRIPT = `
local REVISION, SORTED, ENTRIES, SESSIONS, OWNED = unpack(KEYS)
local CHANNEL = REVISION
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local latest = redis.call('GET', REVISION)
local at_start = latest

local function parse(entry)
  return string.match(entry or '0  ', '^(%d+) (%S*) ')
end

-- During slot migration, a script runs only where all its keys exist. Operations never see these placeholders.
local function keep_keys()
  redis.call('ZADD', SORTED, 0, '\\255')
  redis.call('HSET', ENTRIES, '', '')
  redis.call('ZADD', SESSIONS, '+inf', '')
  redis.call('ZADD', OWNED, 0, '')
end

local function next_revision(key)
  local revision = string.format('%.0f', math.max((latest or 0) + 1, now * 1000))
  redis.call('SET', REVISION, revision)
  if not latest and string.find(REVISION, '{.+}') then keep_keys() end
  latest = revision
  redis.pcall('PUBLISH', CHANNEL, revision .. ' ' .. key) -- Without PUBLISH permission, watches poll.
  return revision
end

local function disown(key)
  local _, session = parse(redis.call('HGET', ENTRIES, key))
  if session ~= '' then redis.call('ZREM', OWNED, session .. ' ' .. key) end
end

local function remove(key)
  disown(key)
  redis.call('HDEL', ENTRIES, key)
  redis.call('ZREM', SORTED, key)
  next_revision(key)
end

local function end_session(id)
  redis.call('ZREM', SESSIONS, id)
  for _, owned in ipairs(redis.call('ZRANGEBYLEX', OWNED, '[' .. id .. ' ', '(' .. id .. '!')) do
    remove(string.sub(owned, #id + 2))
  end
end

local function refusal(key, if_revision, guard_key, guard_token)
  if guard_key ~= '' and parse(redis.call('HGET', ENTRIES, guard_key)) ~= guard_token then return 'not-held' end
  if if_revision ~= '' and parse(redis.call('HGET', ENTRIES, key)) ~= if_revision then return 'conflict' end
end

local operations = {}

function operations.look()
  return { latest or '0' }
end

function operations.open_session(id, ttl)
  redis.call('ZADD', SESSIONS, now + ttl, id)
  return {}
end

function operations.renew_session(id, ttl)
  -- Delete first: at maxmemory, Redis allows a script's writes after a deletion.
  if redis.call('ZREM', SESSIONS, id) == 0 then return { 'session-lost' } end
  return operations.open_session(id, ttl)
end

function operations.end_session(id)
  end_session(id)
  return {}
end

function operations.get(key)
  return { redis.call('HGET', ENTRIES, key) }
end

function operations.list(prefix, limit)
  local found = operations.look()
  local keys = redis.call('ZRANGEBYLEX', SORTED, '[' .. prefix, '(' .. prefix .. '\\255', 'LIMIT', 0, limit)
  for _, key in ipairs(keys) do
    local entry = redis.call('HGET', ENTRIES, key)
    if entry then -- Eviction may have removed ENTRIES but not SORTED.
      found[#found + 1] = key
      found[#found + 1] = entry
    end
  end
  return found
end

function operations.owned()
  return redis.call('ZRANGEBYLEX', OWNED, '(', '+')
end

function operations.count(prefix)
  return { tostring(redis.call('ZLEXCOUNT', SORTED, '[' .. prefix, '(' .. prefix .. '\\255')) }
end

function operations.previous(prefix, before)
  local last, last_revision = {}, 0
  for _, key in ipairs(redis.call('ZRANGEBYLEX', SORTED, '[' .. prefix, '(' .. prefix .. '\\255')) do
    local entry = redis.call('HGET', ENTRIES, key)
    local revision = tonumber((parse(entry)))
    if revision < tonumber(before) and revision > last_revision then last, last_revision = { key, entry }, revision end
  end
  return last
end

function operations.put(key, value, session, ...)
  local refused = refusal(key, ...)
  if not refused and session ~= '' and not redis.call('ZSCORE', SESSIONS, session) then refused = 'session-lost' end
  if refused then return { refused } end
  disown(key)
  local revision = next_revision(key)
  redis.call('HSET', ENTRIES, key, revision .. ' ' .. session .. ' ' .. value)
  redis.call('ZADD', SORTED, 0, key)
  if session ~= '' then redis.call('ZADD', OWNED, 0, session .. ' ' .. key) end
  return { '', revision }
end

function operations.enqueue(prefix, key, value, session)
  local put = operations.put(key, value, session, '0', '', '')
  if put[1] ~= '' then return put end
  local previous = operations.previous(prefix, put[2])
  return { '', put[2], previous[1], previous[2] }
end

function operations.delete(key, ...)
  if redis.call('HEXISTS', ENTRIES, key) == 0 then return { 'missing' } end
  local refused = refusal(key, ...)
  if refused then return { refused } end
  remove(key)
  return {}
end

for _, id in ipairs(redis.call('ZRANGEBYSCORE', SESSIONS, '-inf', now)) do end_session(id) end
local reply = operations[ARGV[1]](unpack(ARGV, 2))
if latest ~= at_start then redis.pcall('PUBLISH', CHANNEL, (at_start or '0') .. '>' .. latest) end
reply[#reply + 1] = at_start or '0'
reply[#reply + 1] = latest or '0'
return reply
`;

/**
 * A variant of {@link SCRIPT} for a small store that must keep working at `maxmemory`. Redis checks the memory limit
 * only on a script's first write and always allows removals, so this variant starts by removing a member that does not
 * exist.
 */
export const SCRIPT_IGNORING_MAXMEMORY = `
if ARGV[1] == 'put' or ARGV[1] == 'open_session' then redis.call('ZREM', KEYS[4], ' ') end${SCRIPT}`;
