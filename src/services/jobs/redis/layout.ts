import { CANCELLED_OUTCOME, MAX_RESPONSE_BYTES, MAX_BATCH } from '../engine.ts';

/**
 * The Redis keys that hold all queues, without their prefix. The set is fixed so that each call can declare them all:
 * during a slot migration, Redis Cluster would abort a script halfway at an undeclared key.
 */
export const KEYS = ['jobs:records', 'jobs:texts', 'jobs:values', 'jobs:states', 'jobs:turns'] as const;

/** The fields of a job's record, in stored order. */
const FIELDS = [
  ...['state', 'order', 'key', 'priority', 'attempts', 'token', 'added_at', 'run_at', 'finished_at'],
  ...['input', 'meta', 'progress', 'checkpoint', 'outcome'],
  ...['has_started', 'free_since', 'hold', 'hold_level', 'claim', 'lease_until'],
  ...['children', 'open_children', 'group', 'parent_queue', 'parent_id', 'parent_group', 'child_index'],
];

/**
 * Lua, appended to `BUFFER`: the stored format of jobs. Each hash field and set member begins with its queue and a NUL.
 * All members of a sorted set have the same score, so they sort lexicographically; numbers are padded to 16 digits
 * (`digits`), and strings are length-prefixed (`sized`). `standing_of` builds a job's prefix in `states`, where the
 * unstarted jobs of one key form a FIFO group, its `line`.
 *
 * | Key | Contents |
 * | --- | --- |
 * | `records` | each job |
 * | `texts` | long payloads, and the outcomes of children |
 * | `values` | schedules and their entries in `turns`, token buckets, explicit retention settings, the last order and token, and the number of started jobs per key |
 * | `states` | each job by state, group and order; the names of schedules; the marker of a paused queue |
 * | `turns` | the scheduling index that claims scan, by kind and number: see `turn_of` |
 */
export const LAYOUT = String.raw`
local MAX_BATCH, MAX_ANSWER_BYTES = ${MAX_BATCH}, ${MAX_RESPONSE_BYTES}
local END = '\255' -- UTF-8 never contains this byte.
local time = call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)

-- Formatting a number is slow, and the jobs of a call share most of their times, ranks and groups.
local function cached(make)
  local made = {}
  return function(value)
    made[value] = made[value] or make(value)
    return made[value]
  end
end

local digits = cached(function(number) return string.format('%016.0f', number) end)
local sized = cached(function(text) return #text .. ':' .. text end)
local function within(queue, name) return queue .. '\0' .. name end

local function count(index, prefix)
  return query('ZLEXCOUNT', index, '[' .. prefix, '(' .. prefix .. END)
end

local function without(prefix, members)
  for at, member in ipairs(members) do members[at] = string.sub(member, #prefix + 1) end
  return members
end

-- Returns the first members with a prefix, and strips the prefix.
local function range(index, prefix, limit, from, before)
  local found = query('ZRANGEBYLEX', index, '[' .. prefix .. (from or ''), '(' .. prefix .. (before or END), 'LIMIT', 0, limit)
  return without(prefix, found)
end

-- Like range, but starts after the cursor, if given.
local function range_after(index, prefix, limit, after) return range(index, prefix, limit, after and after .. '\0') end

-- Like range, but in reverse order.
local function range_before(index, prefix, limit, before)
  return without(prefix, query('ZREVRANGEBYLEX', index, '(' .. prefix .. (before or END), '[' .. prefix, 'LIMIT', 0, limit))
end

-- A STATES member is a state, group, order and id. A key's unstarted jobs form one group.
local function line_of(key) return sized('+' .. key) end

local function standing_of(job)
  if job.state == 'running' then return 'running' .. sized(job.claim) end
  if job.state ~= 'waiting' then return job.state .. sized(digits(job.finished_at)) end
  return 'waiting' .. (job.key and not job.has_started and line_of(job.key) or sized(''))
end

local function id_after_group(rest) return string.sub(rest, 17) end

local function id_after_state(rest)
  local size, at = string.match(rest, '^(%d+):()')
  return id_after_group(string.sub(rest, at + size))
end

-- A TURNS member is a kind, number, order and id. Jobs behind their key's next job or with unfinished children
-- have no member. The number depends on the kind:
--   ready + rank  the earliest start time, so the end of a delay needs no write
--   lease         the lease's expiry time
--   crowded       the key's count of started jobs
--   throttled     the time when the key's bucket is full
--   bucket        the time when this bucket is full
--   due           the schedule's due time
local function rank_of(job) return 1000 - job.priority end
local ready = cached(function(rank) return string.format('ready%04d', rank) end)

local function turn_of(job)
  if job.hold then return job.hold .. digits(job.hold_level) end
  if job.state == 'running' then return 'lease' .. digits(job.lease_until) end
  if job.state == 'waiting' and job.run_at and job.free_since then
    return ready(rank_of(job)) .. digits(math.max(job.run_at, job.free_since))
  end
end

local function number_of_turn(rest) return tonumber(string.sub(rest, 1, 16)) end
local function id_of_turn(rest) return string.sub(rest, 33) end

local function members_of(job)
  local queue, turn = job.queue, turn_of(job)
  return queue .. '\0' .. standing_of(job) .. job.order .. job.id, turn and queue .. '\0' .. turn .. job.order .. job.id
end

local function read_jobs_ahead(queue, ids)
  local fields = {}
  for at, id in ipairs(ids) do fields[at] = within(queue, id) end
  read_ahead(RECORDS, fields)
end

local function read_job(queue, id)
  local field = within(queue, id)
  local record = get(RECORDS, field)
  if not record then return nil end
  local ${FIELDS.join()} = cmsgpack.unpack(record)
  return { queue = queue, id = id, field = field, ${FIELDS.map((name) => `${name} = ${name}`).join()} }
end

-- Reads a job for update. Save the job before loading it again.
local function load_job(queue, id)
  local job = read_job(queue, id)
  if job then job.in_states, job.in_turns = members_of(job) end
  return job
end

-- Writes a job and updates both indexes.
local function save_job(job)
  set(RECORDS, job.field, cmsgpack.pack(${FIELDS.map((name) => `job.${name}`).join()}))
  local in_states, in_turns = members_of(job)
  replace(STATES, job.in_states, in_states)
  replace(TURNS, job.in_turns, in_turns)
  job.in_states, job.in_turns = in_states, in_turns
end

-- name is a payload name or a child's index.
local function text_field(job, name) return job.queue .. '\0' .. job.id .. '\0' .. name end

local MAX_SHORT_BYTES = 512
local TEXT_NAMES = { 'input', 'meta', 'progress', 'checkpoint', 'outcome' }

-- Every update rewrites the record, so a long payload goes to TEXTS and the record holds true. nil is ignored.
local function set_text(job, name, text)
  if not text then return end
  local is_long = #text > MAX_SHORT_BYTES
  if is_long or job[name] == true then set(TEXTS, text_field(job, name), is_long and text) end
  job[name] = is_long or text
end

local function clear_text(job, name)
  if job[name] == true then set(TEXTS, text_field(job, name), nil) end
  job[name] = nil
end

local function text_of(job, name)
  if job[name] == true then return get(TEXTS, text_field(job, name)) end
  return job[name]
end

local function delete_job(job)
  set(RECORDS, job.field, nil)
  for at = 1, #TEXT_NAMES do clear_text(job, TEXT_NAMES[at]) end
  for index = 0, job.children - 1 do set(TEXTS, text_field(job, index), nil) end
  replace(STATES, job.in_states, nil)
  replace(TURNS, job.in_turns, nil)
end

-- A running job's cancellation is stored in outcome, since version 0.2 drops unknown fields on lease renewal.
local CANCELLED = '${CANCELLED_OUTCOME}'
local function mark_for(mode) return '{"cancelled":"' .. mode .. '",' .. string.sub(CANCELLED, 2) end
local MODES = { [mark_for('dead')] = 'dead', [mark_for('removed')] = 'removed' }
local function cancel_mode_of(job) return job.state == 'running' and MODES[job.outcome] end

local answer_bytes = 0
local function is_answer_full() return answer_bytes > MAX_ANSWER_BYTES end

local function answered(text)
  answer_bytes = answer_bytes + #(text or '')
  return text or false
end

-- Encodes a job for the reply.
local function row_of(job, was_lost)
  return {
    job.id, job.key or false, job.priority, job.state, job.attempts, job.token, job.children,
    job.added_at, job.run_at or false, job.finished_at or false, was_lost and 1 or 0,
    answered(text_of(job, 'input')), answered(text_of(job, 'meta')), answered(text_of(job, 'progress')),
    answered(text_of(job, 'checkpoint')), answered(text_of(job, 'outcome')), cancel_mode_of(job) or false,
    job.parent_id and 1 or nil,
  }
end

local function is_paused(queue) return count(STATES, within(queue, 'paused')) > 0 end
`;
