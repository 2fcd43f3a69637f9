/** The unprefixed key that lists all stream names. It is also the name of the pub/sub channel. */
export const NAMES = 'streams';

/** The keys passed to every call for a stream: its metadata hash, and two hashes of recent ids. */
export function keysOf(prefix: string, name: string): readonly [meta: string, ...ids: string[]] {
  const meta = `${prefix}stream:${name}`;
  return [meta, `${meta}:ids:0`, `${meta}:ids:1`];
}

/** The Redis stream with the records of a partition. */
export function partitionKey(prefix: string, name: string, partition: number): string {
  return `${prefix}stream:${name}:${partition}`;
}

/**
 * Lua: how streams are stored. Each call receives the key {@link NAMES}, the keys from {@link keysOf}, and the keys of
 * the partitions involved.
 *
 * Each record is an entry of a Redis stream, with the id `OFFSET-TOTAL`. `TOTAL` is the running total of the
 * partition's record sizes, so that retention by size can use a binary search.
 *
 * Names in the script:
 * - `place`: a record's offset and time, and the running total `before` and `after` the record.
 * - `share`: `maxBytes` divided by the number of partitions.
 * - `KNOWN_MS`: the deduplication window.
 * - `require_rights`: checks the ACL permissions before the first write, because Redis cannot roll a script back.
 * - `given`: the record ids that the user supplied, which are deduplicated over a longer window.
 *
 * All metadata that a stream must not lose is in one hash (`META`), which Redis can only evict as a whole:
 *
 * | Field                     | Value                                                                      |
 * | ------------------------- | -------------------------------------------------------------------------- |
 * | `format`, and each option | as the stream was defined                                                  |
 * | `PARTITION`               | the partition's offsets, sizes and newest time; see `load`                 |
 * | `PARTITION trimmed`       | the start after the last trim, and the time of the record before it        |
 * | `PARTITION key KEY`       | the key's version; for an erased key, -1 minus the records left to delete  |
 * | `PARTITION VERSION KEY`   | the entry id and the size of the key's record with that version            |
 * | `given`                   | the range of batch numbers, the id count and more; see `load_given`        |
 * | `given NUMBER`            | the time of a batch of custom ids, and their digests                       |
 * | `#DIGEST`                 | the version of the record with that custom id, key and data                |
 */
export const LAYOUT = String.raw`
local FORMAT = '1'
local NAMES, META = KEYS[1], KEYS[2]
local IDS, FIRST_PARTITION = { [0] = KEYS[3], KEYS[4] }, 5
local call = redis.call
local clock = call('TIME')
local now = clock[1] * 1000 + math.floor(clock[2] / 1000)

local function refuse(words) error(redis.error_reply(words .. ';')) end

-- Lua's default format keeps only 14 digits.
local function digits(number) return string.format('%d', number) end

local taken = 0

local function text()
  taken = taken + 1
  if ARGV[taken] ~= '\0' then return ARGV[taken] end
end

local function number() return tonumber((text())) end

-- Redis has no rollback, so a script must not fail after its first write.
local function require_rights()
  for _, command in ipairs({
    { 'HSET', META, '', '' }, { 'HDEL', META, '' }, { 'UNLINK', META }, { 'XADD', META, '*', '', '' }, { 'XDEL', META, '' },
    { 'XTRIM', META, 'MINID', '' }, { 'XRANGE', META, '-', '+' }, { 'ZADD', NAMES, '0', '' }, { 'ZREM', NAMES, '' },
    { 'PUBLISH', NAMES, '' },
  }) do
    if not redis.acl_check_cmd(unpack(command)) then refuse('NORIGHT ' .. command[1] .. ' on ' .. command[2]) end
  end
end

-- At maxmemory, Redis rejects only a script's first write, and never a deletion.
-- Call begin_adding or begin_removing before other writes.
local function begin_adding()
  require_rights()
  local answer = redis.pcall('HSET', META, 'format', FORMAT)
  if type(answer) == 'table' and not string.find(answer.err, '^OOM') then error(answer) end
  return type(answer) ~= 'table'
end

local function begin_removing()
  require_rights()
  call('HDEL', META, '')
end

-- The field order matches InfoRow. '' means no limit.
local function read_info()
  local row = call('HMGET', META, 'id', 'partitions', 'hash', 'versioned', 'maxBytes', 'maxAgeMs', 'format')
  if not row[7] then return end
  if row[7] ~= FORMAT then refuse('OTHERFORMAT ' .. META) end
  local share = (tonumber(row[5]) or math.huge) / row[2]
  return { row = row, id = row[1], versioned = row[4] == '1', share = share, max_age = tonumber(row[6]) or math.huge }
end

local function trimmed_field(partition) return partition.name .. ' trimmed' end
local function key_field(partition, key) return partition.name .. ' key ' .. key end
local function version_field(partition, version, key) return partition.name .. ' ' .. digits(version) .. ' ' .. key end

-- Loads the call's nth partition. first is its oldest offset, next its end, and time its newest timestamp.
local function load(at)
  local key = KEYS[FIRST_PARTITION + at - 1]
  local name = string.match(key, '%d+$')
  local values = {}
  for value in string.gmatch(call('HGET', META, name) or '0 0 0 0 0 0', '%d+') do values[#values + 1] = tonumber(value) end
  local start, first, next, bytes, total, time = unpack(values)
  return { key = key, name = name, start = start, first = first, next = next, bytes = bytes, total = total, time = time }
end

local function save(p)
  call('HSET', META, p.name, string.format('%d %d %d %d %d %d', p.start, p.first, p.next, p.bytes, p.total, p.time))
end

local function range(partition, from, count)
  if from >= partition.next then return {} end
  return call('XRANGE', partition.key, digits(from), digits(partition.next - 1), 'COUNT', count)
end

local function offset_of(entry) return tonumber(string.match(entry[1], '^%d+')) end
local function bytes_of(entry) return tonumber(entry[2][4]) end

-- Returns the position of the first record at or after an offset, or of the partition's end.
local function place_at(partition, from)
  local entry = range(partition, from, 1)[1]
  if not entry then return { offset = partition.next, time = math.huge, before = partition.total, after = partition.total } end
  local after = tonumber(string.match(entry[1], '%d+$'))
  return { offset = offset_of(entry), time = tonumber(entry[2][2]), before = after - bytes_of(entry), after = after }
end

local function start_at(partition, place)
  partition.start, partition.first = place.offset, place.offset
  partition.bytes = math.min(partition.bytes, partition.total - place.before)
end

-- Detects entries lost to XTRIM, DEL or eviction. Appends skip this, as they leave the gap detectable.
local function load_checked(at)
  local partition = load(at)
  partition.head = place_at(partition, partition.first)
  if partition.head.offset > partition.first then start_at(partition, partition.head) end
  return partition
end

-- Like load_checked, but avoids reading the possibly large first entry if no entry is missing.
local function load_bounds(at)
  local partition = load(at)
  return call('XLEN', partition.key) == partition.next - partition.first and partition or load_checked(at)
end

-- Binary search: returns the first position that passes, or the position at high. passes must be monotonic.
local function search(partition, high, passes)
  if passes(partition.head) then return partition.head end
  local low = partition.first
  while low < high do
    local middle = math.floor((low + high) / 2)
    local place = place_at(partition, middle)
    if place.offset >= high or passes(place) then high = middle else low = place.offset + 1 end
  end
  return place_at(partition, low)
end

-- Two hashes hold the ids of the current and previous periods. The field '' stores the period.
local period = math.floor(now / KNOWN_MS)

local function is_stale(ids) return math.abs((call('HGET', ids, '') or period) - period) > 1 end

local function forget_old_ids()
  for at = 0, 1 do
    if is_stale(IDS[at]) then
      call('UNLINK', IDS[at])
      call('EXISTS', IDS[at]) -- During slot migration, fail here instead of between two later writes.
    end
  end
end
`;
