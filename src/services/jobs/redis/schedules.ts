/**
 * The part of the jobs Lua script that implements the schedule methods of `JobEngine`. It uses helpers from the earlier
 * parts: `text()` and `number()` read the next argument, and `within` prefixes a name with its queue. A `turn` is an
 * entry in `TURNS`, the sorted set that indexes due times.
 */
export const SCHEDULES = String.raw`
local function schedule_field(queue, name) return within(queue, 'schedule' .. name) end

-- A nil due_at removes the schedule from the due-time index.
local function set_due(queue, name, due_at)
  local field = within(queue, 'due' .. name)
  local turn = due_at and within(queue, 'due' .. digits(math.max(0, due_at)) .. digits(0) .. name)
  if due_at and due_at < first_turn(queue, 'due') then announce('schedules', queue) end
  replace(TURNS, get(VALUES, field), turn)
  set(VALUES, field, turn)
end

function operations.change_schedule()
  local queue, name, expected, new, due_at = text(), text(), text(), text(), number()
  local field = schedule_field(queue, name)
  if get(VALUES, field) ~= expected then return false end
  operations.add()
  set(VALUES, field, new)
  replace(STATES, expected and field, new and field)
  set_due(queue, name, new and due_at)
  return true
end

local function schedules_named(queue, names)
  local found = {}
  for _, name in ipairs(names) do
    local stored = get(VALUES, schedule_field(queue, name))
    if stored then table.insert(found, { name, stored }) end
  end
  return found
end

function operations.schedules()
  local queue, only = text(), text()
  return { now, schedules_named(queue, only and { only } or range(STATES, schedule_field(queue, ''), -1)) }
end

function operations.list_schedules()
  local queue, after, limit = text(), text(), number()
  local prefix = schedule_field(queue, '')
  return { now, schedules_named(queue, range_after(STATES, prefix, limit, after)), count(STATES, prefix) }
end

function operations.due_schedules()
  local queue, limit, names, next_at = text(), number(), {}, false
  for at, turn in ipairs(range(TURNS, within(queue, 'due'), limit + 1)) do
    if at > limit or number_of_turn(turn) > now then
      next_at = number_of_turn(turn)
      break
    end
    names[at] = id_of_turn(turn)
    -- Version 0.2 leaves the due time behind when it deletes a schedule.
    if not get(VALUES, schedule_field(queue, names[at])) then set_due(queue, names[at], nil) end
  end
  return { now, schedules_named(queue, names), next_at }
end
`;
