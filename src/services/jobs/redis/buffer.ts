/**
 * The first part of the jobs Lua script: a read cache and write buffer for Redis. A command costs far more than an
 * argument, so reads are prefetched and writes are batched. Writes to a sorted set are flushed before it is read, and
 * all others when the script ends.
 *
 * `known` caches the hash fields that were read or written, and `changes` holds each key's pending writes; in both,
 * `false` means absent. Redis cannot roll a script back, so `begin_writing` checks permissions and memory before the
 * first write. `TURNS` is the sorted set that orders jobs for claims; see `layout.ts`.
 */
export const BUFFER = String.raw`
local RECORDS, TEXTS, VALUES, STATES, TURNS = unpack(KEYS)
local CHANNEL = RECORDS
local call = redis.call

-- The read cache of each hash, and the pending writes of each key. false means absent.
local known = { [RECORDS] = {}, [TEXTS] = {}, [VALUES] = {} }
local changes = { [RECORDS] = {}, [TEXTS] = {}, [VALUES] = {}, [STATES] = {}, [TURNS] = {} }
local is_writing = false

-- Redis has no rollback, so a script must not fail after its first write.
local function begin_writing(needs_memory)
  for _, command in ipairs({
    { 'HSET', VALUES, '', '' }, { 'HDEL', VALUES, '' }, { 'HMGET', VALUES, '' }, { 'ZADD', STATES, '0', '' }, { 'ZREM', STATES, '' },
    { 'ZRANGEBYLEX', STATES, '-', '+' }, { 'ZLEXCOUNT', STATES, '-', '+' }, { 'PUBLISH', CHANNEL, '' },
  }) do
    if not redis.acl_check_cmd(unpack(command)) then
      error(redis.error_reply('NORIGHT ' .. command[1] .. ' on ' .. command[2] .. ';'))
    end
  end
  -- At maxmemory, Redis rejects only a script's first write, and never a deletion.
  if needs_memory then call('HSET', VALUES, 'nothing', '') end
  call('HDEL', VALUES, 'nothing')
  is_writing = true
end

local MAX_ARGUMENTS = 2000 -- The limit of unpack is 8000.

local function write_all(command, key, arguments)
  for at = 1, #arguments, MAX_ARGUMENTS do
    if not is_writing then begin_writing() end
    call(command, key, unpack(arguments, at, math.min(at + MAX_ARGUMENTS - 1, #arguments)))
  end
end

local function flush(key)
  if not next(changes[key]) then return end
  local is_hash, added, size, deleted = known[key], {}, 0, {}
  for name, value in pairs(changes[key]) do
    if value then
      added[size + 1], added[size + 2], size = is_hash and name or '0', is_hash and value or name, size + 2
    else
      deleted[#deleted + 1] = name
    end
  end
  changes[key] = {}
  write_all(is_hash and 'HSET' or 'ZADD', key, added)
  write_all(is_hash and 'HDEL' or 'ZREM', key, deleted)
end

local function query(command, key, ...)
  flush(key)
  return call(command, key, ...)
end

local function get(hash, field)
  if known[hash][field] == nil then known[hash][field] = call('HGET', hash, field) end
  return known[hash][field] or nil
end

-- Prefetches up to MAX_ARGUMENTS fields.
local function read_ahead(hash, fields)
  if #fields == 0 then return end
  local values = known[hash]
  for at, value in ipairs(call('HMGET', hash, unpack(fields))) do
    if values[fields[at]] == nil then values[fields[at]] = value end
  end
end

-- A nil value deletes the field.
local function set(hash, field, value)
  known[hash][field], changes[hash][field] = value or false, value or false
end

-- Either member may be nil.
local function replace(index, old, new)
  if old == new then return end
  if old then changes[index][old] = false end
  if new then changes[index][new] = true end
end
`;
