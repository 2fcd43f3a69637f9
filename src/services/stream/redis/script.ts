/**
 * The Lua operations of the Redis stream engine. They build on the helpers in `layout.ts`: `text()` and `number()`
 * consume the next argument, and `refuse` raises an error reply.
 */
import { DEDUPE_WINDOW_MS, MAX_PAGE_BYTES, MAX_RECORDS, MAX_STREAMS } from '../engine.ts';
import { DEAD_SUFFIX, MAX_DEAD_STREAMS } from '../stream-count.ts';
import { CUSTOM_IDS } from './given-ids.ts';
import { LAYOUT } from './layout.ts';

/** Lua: the limits of one call. `KNOWN_MS` is how long record ids are remembered for deduplication. */
const LIMITS = `
local KNOWN_MS, MAX_PAGE_BYTES, MAX_RECORDS, MAX_STREAMS = ${DEDUPE_WINDOW_MS}, ${MAX_PAGE_BYTES}, ${MAX_RECORDS}, ${MAX_STREAMS}
-- One step removes at most this much from a partition.
local STEP_RECORDS, STEP_BYTES = 10000, 16 * 2 ^ 20
-- Entries per fetch are capped, since they may be larger than average.
local CHUNK = 25
-- From this many records on, a page is worth a second round trip.
local MIN_RANGE = 200
local operations = {}
`;

/** Lua: listing, opening and deleting streams. */
const STREAMS = String.raw`
function operations.names()
  return call('ZRANGEBYLEX', NAMES, '-', '+', 'LIMIT', 0, number())
end

function operations.info()
  local stream = read_info()
  return stream and stream.row or false
end

-- A stream without metadata is new only if it has no records.
local function require_new()
  for at = FIRST_PARTITION, #KEYS do
    if call('EXISTS', KEYS[at]) == 1 then refuse('KEYSLOST ' .. META) end
  end
end

function operations.find()
  return operations.info() or require_new()
end

local function create(id, partitions, hash, versioned)
  require_new()
  if not begin_adding() then refuse('OOM of streams') end
  call('HSET', META, 'id', id, 'partitions', partitions, 'hash', hash, 'versioned', versioned, 'maxBytes', '', 'maxAgeMs', '')
  call('UNLINK', IDS[0], IDS[1])
  return read_info()
end

local function is_of_dead_letters(name)
  return name:sub(-${DEAD_SUFFIX.length}) == '${DEAD_SUFFIX}'
end

local function has_room_for(name)
  local room = is_of_dead_letters(name) and ${MAX_DEAD_STREAMS} or MAX_STREAMS
  if call('ZLEXCOUNT', NAMES, '-', '+') < room then return true end
  for _, other in ipairs(call('ZRANGEBYLEX', NAMES, '-', '+')) do
    if is_of_dead_letters(other) == is_of_dead_letters(name) then room = room - 1 end
  end
  return room > 0
end

function operations.open()
  local name, stream = text(), read_info()
  local id, partitions, hash, versioned, max_bytes, max_age = text(), text(), text(), text(), text(), text()
  local is_listed = call('ZSCORE', NAMES, name)
  if not stream and not is_listed and not has_room_for(name) then refuse('TOOMANY streams') end
  stream = stream or create(id, partitions, hash, versioned)
  local row = stream.row
  max_bytes, max_age = max_bytes or row[5], not stream.versioned and max_age or row[6]
  if is_listed and max_bytes == row[5] and max_age == row[6] then return row end
  begin_removing() -- Lowering a limit must work at maxmemory, to free space.
  call('HSET', META, 'maxBytes', max_bytes, 'maxAgeMs', max_age)
  call('ZADD', NAMES, 0, name)
  return operations.info()
end

function operations.delete()
  local name, id, stream = text(), text(), read_info()
  if stream and stream.id ~= id then return end
  require_rights()
  call('ZREM', NAMES, name)
  call('UNLINK', unpack(KEYS, 2)) -- A background thread frees the memory.
  call('PUBLISH', NAMES, id)
end

-- Returns the stream whose id is the next argument.
local function require_stream()
  local id, stream = text(), read_info()
  if not stream or stream.id ~= id then refuse('DELETED stream') end
  return stream
end
`;

/**
 * Lua: appends. All appends of a call are validated first, and then each partition is written. `has_room` is false when
 * Redis is out of memory, and `announced` lists the partitions whose readers are notified.
 *
 * A Lua table for each record would cost as much as its `XADD`. So a record is a number `at`, and `batch` has a list for
 * each property: those of `AppendColumns`, and these.
 *
 * - `fields`: the record's field in the hashes of recent ids. `known` maps the stored fields to their versions.
 * - `originals`: the version of an earlier, unerased record with the same user-supplied id, key and data.
 * - `entry_ids`, `versions`: what a new record is stored with.
 */
const APPEND = String.raw`
local function set_all(hash, pairs_of_fields)
  if #pairs_of_fields > 0 then call('HSET', hash, unpack(pairs_of_fields)) end
end

local function push(list, name, value)
  local size = #list
  list[size + 1], list[size + 2] = name, value
end

local function version_of(partition, key)
  local versions = partition.versions
  versions[key] = versions[key] or tonumber(call('HGET', META, key_field(partition, key)) or 0)
  return versions[key]
end

local function take_batch(stream, partitions)
  local batch, fields, known, originals, first = cjson.decode(text()), {}, {}, {}, 1
  local digests, owners, owner_partitions = {}, {}, {}
  for append, last in ipairs(batch.lasts) do
    local partition = partitions[batch.partitions[append]]
    for at = first, last do
      fields[at] = partition.name .. ' ' .. batch.ids[at]
      if batch.given[at] then
        local place = #digests + 1
        digests[place], owners[place], owner_partitions[place] = batch.given[at], at, partition
      end
    end
    first = last + 1
  end
  for hash = 0, #fields > 0 and 1 or -1 do
    local versions = call('HMGET', IDS[hash], unpack(fields))
    for at = 1, #fields do
      if versions[at] then known[fields[at]] = versions[at] end
    end
  end
  for place, version in ipairs(#digests > 0 and call('HMGET', META, unpack(digests)) or {}) do
    local at = owners[place]
    if version and not (stream.versioned and version_of(owner_partitions[place], batch.keys[at]) < 0) then originals[at] = version end
  end
  batch.fields, batch.known, batch.originals, batch.entry_ids, batch.versions = fields, known, originals, {}, {}
  return batch
end

-- The new records of the current append are the first count items of fresh.
local function refusal_of(stream, partition, batch, expected, fresh, count)
  local bytes, key = 0, batch.keys[fresh[1]]
  for place = 1, count do
    local at = fresh[place]
    if version_of(partition, batch.keys[at]) < 0 then return 'erased', batch.keys[at] end
    bytes = bytes + batch.bytes[at]
  end
  if expected and expected ~= version_of(partition, key) then return 'conflict', key, version_of(partition, key) end
  if partition.bytes + bytes > stream.share then return 'maxBytes', stream.row[5] end
end

local function add(stream, partition, batch, at)
  local bytes, version = tonumber(batch.bytes[at]), ''
  partition.bytes, partition.total = partition.bytes + bytes, partition.total + bytes
  local id = string.format('%d-%d', partition.next, partition.total)
  if stream.versioned then
    local key = batch.keys[at]
    partition.versions[key] = partition.versions[key] + 1
    version = digits(partition.versions[key])
    batch.versions[at] = version
    push(partition.index, key_field(partition, key), version)
    push(partition.index, version_field(partition, version, key), id .. ' ' .. batch.bytes[at])
  end
  push(partition.ids, batch.fields[at], version)
  if batch.given[at] then push(partition.given, batch.given[at], version) end
  batch.entry_ids[at], batch.known[batch.fields[at]] = id, version
  partition.added[#partition.added + 1], partition.next = at, partition.next + 1
end

-- Returns a Decision for each append, in one flat list.
local function decide(stream, partitions, batch, has_room)
  local fields, known, originals = batch.fields, batch.known, batch.originals
  local answers, fresh, seen_in, first = {}, {}, {}, 1
  for append, last in ipairs(batch.lasts) do
    local partition, count = partitions[batch.partitions[append]], 0
    for at = first, last do
      if not originals[at] and not known[fields[at]] and seen_in[fields[at]] ~= append then
        count = count + 1
        fresh[count] = at
        if at < last then seen_in[fields[at]] = append end
      end
    end
    local a, b, c
    if count > 0 and stream.versioned then a, b, c = refusal_of(stream, partition, batch, batch.expected[append], fresh, count) end
    if count > 0 and not a and not has_room then a = 'maxmemory' end
    if not a then
      for place = 1, count do add(stream, partition, batch, fresh[place]) end
      a, b, c = count, partition.next, stream.versioned and tonumber(originals[last] or known[fields[last]])
    end
    answers[3 * append - 2], answers[3 * append - 1], answers[3 * append] = a, b or false, c or false
    first = last + 1
  end
  return answers
end

local function with_field(name, value, ...)
  if value then return name, value, ... end
  return ...
end

-- If another program wrote to the key, the first XADD fails. Earlier partitions are already complete.
local function write_entries(partition, batch)
  local time = digits(partition.time)
  for _, at in ipairs(partition.added) do
    call('XADD', partition.key, batch.entry_ids[at], 'time', time, 'bytes', batch.bytes[at], 'id', batch.ids[at],
      with_field('key', batch.keys[at], with_field('version', batch.versions[at], with_field('headers', batch.headers[at],
        'data', ARGV[taken + at]))))
  end
end

function operations.append()
  local stream, partitions, announced = require_stream(), {}, {}
  for at = 1, #KEYS - FIRST_PARTITION + 1 do
    local partition = load(at)
    partition.time = math.max(partition.time, now) -- Times stay sorted for search, even if the clock moves back.
    partition.added, partition.versions, partition.index = {}, {}, {}
    partition.ids, partition.given, partitions[at] = { '', period }, {}, partition
  end
  local has_room = begin_adding()
  forget_old_ids()
  local given = evict_given(stream, not has_room)
  local batch = take_batch(stream, partitions)
  local answers = decide(stream, partitions, batch, has_room)
  for _, partition in ipairs(partitions) do
    if #partition.added > 0 then
      write_entries(partition, batch)
      save(partition)
      set_all(META, partition.index)
      set_all(IDS[period % 2], partition.ids)
      remember_given(given, partition.given)
      announced[#announced + 1] = partition.name
    end
  end
  if #announced > 0 then call('PUBLISH', NAMES, stream.id .. ' ' .. table.concat(announced, ' ')) end
  return answers
end
`;

/** Lua: read-only operations. `show` adds an entry to the page, and `shown` returns the page as one JSON string. */
const READ = String.raw`
local page, page_bytes = {}, 0

local function is_page_full() return #page >= MAX_RECORDS or page_bytes > MAX_PAGE_BYTES end

local function show(entry)
  page[#page + 1], page_bytes = entry, page_bytes + entry[2][4]
end

-- One JSON string is cheaper for server and client than a Lua table, which is converted field by field.
local function shown() return #page > 0 and cjson.encode(page) or '[]' end

local function refuse_trimmed(partition, from)
  refuse(string.format('TRIMMED %s %d %d', partition.name, from, partition.start))
end

-- Returns the last entry of a long page without gaps. The running totals give its size, so its other entries are not read.
local function last_of_range(partition, from, count)
  if count < MIN_RANGE or call('XLEN', partition.key) ~= partition.next - partition.first then return end
  if place_at(partition, from + count - 1).before - place_at(partition, from).before > MAX_PAGE_BYTES then
    return last_of_range(partition, from, math.floor(count * 0.75))
  end
  return range(partition, from + count - 1, 1)[1]
end

function operations.read()
  require_stream()
  local partition, from, may_refer = load_bounds(1), number(), number() == 1
  if from < partition.start then refuse_trimmed(partition, from) end
  local fitting = 1 + math.floor(MAX_PAGE_BYTES * (partition.next - partition.first) / (partition.bytes + 1))
  local last = may_refer and last_of_range(partition, from, math.min(fitting, MAX_RECORDS, partition.next - from))
  if last then return { { last[1], last[2][2], last[2][6] }, digits(offset_of(last) + 1), partition.next } end
  local chunk = math.min(CHUNK, fitting)
  repeat
    local entries = range(partition, from, chunk)
    for _, entry in ipairs(entries) do
      show(entry)
      if is_page_full() then return { shown(), digits(offset_of(entry) + 1), partition.next } end
    end
    from = #entries == chunk and offset_of(entries[chunk]) + 1 or math.max(from, partition.next)
  until from >= partition.next
  return { shown(), digits(from), partition.next }
end

function operations.read_key()
  require_stream()
  local partition, key, after = load(1), text(), number()
  local last = tonumber(call('HGET', META, key_field(partition, key)) or 0)
  for version = after + 1, last do
    if is_page_full() then break end
    local offset, total = string.match(call('HGET', META, version_field(partition, version, key)), '^(%d+)(%S+)')
    local entry = call('XRANGE', partition.key, offset .. total, offset .. total)[1]
    if not entry then refuse_trimmed(load_checked(1), offset) end
    show(entry)
  end
  return { shown(), last }
end

function operations.bounds()
  require_stream()
  local all = {}
  for at = 1, #KEYS - FIRST_PARTITION + 1 do
    local partition = load_bounds(at)
    all[at] = { partition.start, partition.next, partition.bytes }
  end
  return all
end

function operations.trimmed_time()
  require_stream()
  local partition = load_bounds(1)
  local start, time = string.match(call('HGET', META, trimmed_field(partition)) or '', '(%d+) (%d+)')
  return tonumber(start) == partition.start and tonumber(time)
end

function operations.evicted_at()
  require_stream()
  return { load_given().evicted, now }
end

function operations.offset_at()
  require_stream()
  local partition, time = load_checked(1), number()
  return search(partition, partition.next, function(place) return place.time >= time end).offset
end
`;

/**
 * Lua: removals. Each call does one step, and returns 1 if more remains. A "place" is a record's offset, time and byte
 * totals.
 */
const REMOVE = String.raw`
local function trim(partition, before, is_kept)
  local head = partition.head
  if head.offset >= before or is_kept(head) then return 0 end
  local high = math.min(before, head.offset + STEP_RECORDS)
  local place = search(partition, high, function(place) return place.before - head.before >= STEP_BYTES or is_kept(place) end)
  begin_removing()
  local time = math.min(place_at(partition, place.offset - 1).time, partition.time)
  call('HSET', META, trimmed_field(partition), string.format('%d %d', place.offset, time))
  start_at(partition, place)
  save(partition)
  call('XTRIM', partition.key, 'MINID', digits(place.offset))
  return place.offset < before and not is_kept(place) and 1 or 0
end

function operations.trim()
  if require_stream().versioned then return 0 end
  local partition = load_checked(1)
  return trim(partition, math.min(number(), partition.next), function() return false end)
end

function operations.sweep()
  local stream, more = require_stream(), 0
  forget_old_ids()
  evict_given(stream, false)
  for at = 1, stream.versioned and 0 or #KEYS - FIRST_PARTITION + 1 do
    local partition = load_checked(at)
    local function is_kept(place) return partition.total - place.after < stream.share and place.time >= now - stream.max_age end
    more = trim(partition, partition.next, is_kept)
    if more == 1 then break end
  end
  return more
end

function operations.erase()
  require_stream()
  local partition, key = load_checked(1), text()
  local left = tonumber(call('HGET', META, key_field(partition, key)) or 0)
  if left < 0 then left = -1 - left end
  begin_removing()
  local last, freed = math.max(0, left - MAX_RECORDS), 0
  while left > last and freed < STEP_BYTES do
    local field = version_field(partition, left, key)
    local id, bytes = string.match(call('HGET', META, field), '(%S+) (%d+)')
    freed, left = freed + bytes * call('XDEL', partition.key, id), left - 1
    call('HDEL', META, field)
  end
  partition.first, partition.bytes = place_at(partition, partition.first).offset, math.max(0, partition.bytes - freed)
  save(partition)
  call('HSET', META, key_field(partition, key), digits(-1 - left))
  return math.min(left, 1)
end
`;

/** The complete Lua script for streams. Each call runs one operation atomically, using the server's clock. */
export const SCRIPT = `${LIMITS}${LAYOUT}${CUSTOM_IDS}${STREAMS}${APPEND}${READ}${REMOVE}return operations[text()]()`;
