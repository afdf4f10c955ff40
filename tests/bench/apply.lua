-- SPDX-License-Identifier: Apache-2.0
-- For wrk: applies BODY to OBJECTS objects of a collection in turn, so that each request changes one.
-- In BODY, @name@ stands for the name of the object, s-0 and so on, and @count@ for the number of the request.
local body, objects, count = os.getenv("BODY"), tonumber(os.getenv("OBJECTS")), 0
local headers = { ["Content-Type"] = "application/apply-patch+yaml", Authorization = "Bearer " .. os.getenv("TOKEN") }

function request()
	count = count + 1
	local name = "s-" .. count % objects
	local text = body:gsub("@(%a+)@", { name = name, count = count })
	return wrk.format("PATCH", wrk.path .. "/" .. name .. "?fieldManager=bench", headers, text)
end
