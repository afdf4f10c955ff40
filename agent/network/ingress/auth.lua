-- SPDX-License-Identifier: Apache-2.0
--
-- Authentication of requests, by HAProxy's own HTTP client. The rules in config_options.c set the
-- variables txn.auth_* and call "find_auth_host", which sets txn.auth_host from the URL. They resolve and
-- check it, and pass the address as txn.auth_ip to "authenticate". That sets
--
--   txn.auth             the result: 200, 401 or 403; not set after any failure
--   txn.auth_challenge   WWW-Authenticate of a 401
--   txn.auth_location    where the client is sent instead, to sign in
--   txn.auth_cookies     the first cookie of the answer, for that redirect; "auth_cookies" adds all to a pod's response
--
local socket, limit_ms = os.getenv("INGRESS_LOGINS"), tonumber(os.getenv("INGRESS_AUTH_MS"))
local retry_ms, retry_s = 250, 5 -- While an agent is replaced.
local loop_mark = "tripod-ingress"

-- Headers of the client that do not belong to the question.
local own_headers = {
	["accept-encoding"] = true, connection = true, ["content-length"] = true, expect = true,
	host = true, ["http2-settings"] = true, ["keep-alive"] = true, ["proxy-connection"] = true,
	range = true, te = true, trailer = true, ["transfer-encoding"] = true, upgrade = true,
}

local function escape(text)
	return (text:gsub("[^%w%-._~]", function(c) return string.format("%%%02X", c:byte()) end))
end

-- A client could otherwise end the URL's host by the name that it sends.
local function is_host(text)
	return text ~= nil and text:match("^[%w.-]+$") ~= nil
end

local function expand(template, values)
	return (template:gsub("%$([%a_]+)", values))
end

local function var(txn, name)
	return txn:get_var("txn." .. name)
end

-- The headers of a table of HAProxy, as lists that begin with 1.
local function copy_headers(from)
	local to = {}
	for name, values in pairs(from) do
		if not own_headers[name] then
			local list = {}
			for i = 0, #values do list[i + 1] = values[i] end
			to[name] = list
		end
	end
	return to
end

local function ask(method, question)
	question.timeout = limit_ms
	local client = core.httpclient()
	return client[method:lower()](client, question)
end

-- The agent verifies names and passwords (logins.c).
local function check_password(key, headers)
	local begin = core.now().sec
	while core.now().sec - begin <= retry_s do
		local answer = ask("GET", {
			url = "http://agent/" .. key,
			headers = { authorization = headers.authorization and { headers.authorization[0] } },
			dst = "abns@" .. socket,
		})
		local status = answer and answer.status or 0
		if status == 200 or status == 401 or (answer and answer.headers and answer.headers["retry-after"]) then
			return answer
		end
		core.msleep(retry_ms)
	end
end

-- What the client asked for; nil if its host could change the URL.
local function describe(txn)
	local host, query = var(txn, "name"), txn.f:query() or ""
	if not is_host(host) then return nil end
	local port = txn.f:req_hdr("host"):match(":%d+$") or ""
	local values = { host = host, http_host = host .. port, best_http_host = host .. port }
	values.scheme = txn.f:req_hdr("x-forwarded-proto") == "https" and "https" or "http"
	values.pass_access_scheme = values.scheme
	values.request_method = escape(txn.f:method())
	values.request_uri = txn.f:path() .. (query ~= "" and "?" .. query or "")
	values.escaped_request_uri = escape(values.request_uri)
	return values
end

-- Returns the URL of the server, its host and its port.
local function server_url(txn, values)
	-- The port that the client names may be anybody's.
	local server = setmetatable({ http_host = values.host, best_http_host = values.host }, { __index = values })
	local url = var(txn, "auth_url"):gsub("%$([%a_]+)", function(name) return server[name] end)
	local scheme, authority = url:match("^(%a+)://([^/?#]+)")
	local host = authority:match("^%[(.*)%]") or authority:match("^[^:]+")
	return url, host, authority:match(":(%d+)$") or (scheme == "https" and "443" or "80")
end

local function make_address(ip, port)
	return (ip:find(":", 1, true) and "ipv6@[" .. ip .. "]:" or "ipv4@" .. ip .. ":") .. port
end

local function check_external(txn, headers, values)
	local question = copy_headers(headers)
	local client = var(txn, "client")
	question["x-original-url"] = { values.scheme .. "://" .. values.http_host .. values.request_uri }
	question["x-original-uri"] = { values.request_uri }
	question["x-original-method"] = { txn.f:method() }
	question["x-forwarded-method"] = { txn.f:method() }
	question["x-forwarded-for"] = question["x-forwarded-for"] or { client }
	question["x-auth-request-redirect"] = { expand(var(txn, "auth_redirect") or "$request_uri", values) }
	question["cdn-loop"] = { loop_mark } -- RFC 8586: this Ingress may serve the URL as well.
	local url, _, port = server_url(txn, values)
	targets.check(request.of(txn), var(txn, "options"):match("^[^/]*"), var(txn, "auth_ip"), port)
	-- Not the URL's own host: its name could have another address by now.
	local dst = make_address(var(txn, "auth_ip"), port)
	return ask(var(txn, "auth_method") or "GET", { url = url, headers = question, dst = dst })
end

-- The name by which CGI, WSGI and PHP know a header.
local function variable_name(header)
	return (header:lower():gsub("%W", "_"))
end

-- The pod gets these headers from the answer only, never from the client.
local function set_headers(txn, names, headers, answer)
	local taken = {}
	for name in (names or ""):gmatch("[^, ]+") do taken[variable_name(name)] = true end
	for name in pairs(headers) do
		if taken[variable_name(name)] then txn.http:req_del_header(name) end
	end
	for name in (names or ""):gmatch("[^, ]+") do
		local values = answer.headers[name:lower()]
		if values ~= nil then
			txn.http:req_del_header(name) -- The list may have it twice.
			for i = 0, #values do txn.http:req_add_header(name, values[i]) end
		end
	end
end

local function sign_in_url(txn, values)
	local to = var(txn, "auth_signin")
	if to == nil then return nil end
	local parameter = var(txn, "auth_parameter") or "rd"
	to = expand(to, values)
	if not to:find("[?&]" .. parameter:gsub("%p", "%%%0") .. "=") then
		to = to .. (to:find("?", 1, true) and "&" or "?") .. parameter .. "=" ..
			escape(values.scheme .. "://" .. values.http_host .. values.request_uri)
	end
	return to
end

-- Keeps what a refusal needs. Returns whether the request was accepted.
local function take_answer(txn, answer, values)
	local status = answer and answer.status or 0
	if status >= 200 and status < 300 then return true end
	if status == 401 then
		local challenge = answer.headers["www-authenticate"]
		txn:set_var("txn.auth_challenge", challenge and challenge[0] or "")
		if values ~= nil then
			local to = sign_in_url(txn, values)
			if to ~= nil then txn:set_var("txn.auth_location", to) end
		end
	end
	if status == 401 or status == 403 then txn:set_var("txn.auth", status) end
	return false
end

-- For guards_auth.lua.
auth = {
	ask = ask, check_password = check_password, copy_headers = copy_headers, limit_ms = limit_ms,
	loop_mark = loop_mark, make_address = make_address, set_headers = set_headers,
}

core.register_action("find_auth_host", { "http-req" }, function(txn)
	local values = describe(txn)
	if values == nil then return end
	local _, host = server_url(txn, values)
	txn:set_var("txn.auth_host", host)
end)

core.register_action("authenticate", { "http-req" }, function(txn)
	local headers = txn.http:req_get_headers()
	if var(txn, "auth_basic") ~= nil then
		local answer = check_password(var(txn, "options"):match("^[^=]*"), headers)
		if not take_answer(txn, answer, nil) then return end
		txn.http:req_del_header("authorization") -- The password is not the pod's.
		if answer.headers["x-user"] then txn:set_var("txn.user", answer.headers["x-user"][0]) end
	end
	if var(txn, "auth_url") ~= nil then
		local values = describe(txn)
		if values == nil or var(txn, "auth_ip") == nil then return end
		local answer = check_external(txn, headers, values)
		if answer ~= nil and answer.headers["set-cookie"] then
			request.of(txn).auth_cookies = answer.headers["set-cookie"]
			txn:set_var("txn.auth_cookies", answer.headers["set-cookie"][0])
		end
		if not take_answer(txn, answer, values) then return end
		set_headers(txn, var(txn, "auth_headers"), headers, answer)
	end
	txn:set_var("txn.auth", 200)
end)

core.register_action("auth_cookies", { "http-res" }, function(txn)
	local cookies = request.of(txn).auth_cookies
	for i = 0, #cookies do txn.http:res_add_header("set-cookie", cookies[i]) end
end)

-- As $ssl_client_escaped_cert of nginx: PEM, escaped.
core.register_action("pass_certificate", { "http-req" }, function(txn)
	local lines = txn.c:base64(txn.f:ssl_c_der()):gsub(("."):rep(64), "%0\n"):gsub("\n$", "")
	txn.http:req_set_header("ssl-client-cert",
		escape("-----BEGIN CERTIFICATE-----\n" .. lines .. "\n-----END CERTIFICATE-----\n"))
end)

-- An element of DER at a position: where its content begins, and where the next element does.
local function read_element(der, at)
	local length, content = string.unpack("B", der, at + 1)
	if length >= 0x80 then
		length, content = string.unpack(">I" .. length - 0x80, der, content)
	end
	return content, content + length
end

-- After the optional version come serial number, algorithm, issuer, validity and subject (RFC 5280, 4.1).
local function is_self_issued(der, content)
	local at, fields = read_element(der, content), {}
	if der:byte(at) == 0xa0 then
		at = select(2, read_element(der, at))
	end
	for i = 1, 5 do
		local _, after = read_element(der, at)
		fields[i], at = der:sub(at, after - 1), after
	end
	return fields[3] == fields[5]
end

-- HAProxy has no setting for the depth of a chain, so this counts the intermediate CAs that the client has sent.
core.register_action("check_depth", { "http-req" }, function(txn)
	local chain, at, count = txn.f:ssl_c_chain_der() or "", 1, 0
	while at <= #chain do
		local content, after = read_element(chain, at)
		count, at = count + (is_self_issued(chain, content) and 0 or 1), after
	end
	if count <= tonumber(txn:get_var("txn.depth")) then
		txn:unset_var("txn.depth")
	end
end)
