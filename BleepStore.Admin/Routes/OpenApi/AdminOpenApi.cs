using System.Globalization;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.WebUtilities;

namespace BleepStore.Admin.Routes.OpenApi;

/// <summary>Derives an OpenAPI 3.1 document from the definitions of the admin routes.</summary>
internal sealed class AdminOpenApi
{
    private const string Head = """
        {
          "openapi": "3.1.0",
          "info": {
            "title": "BleepStore admin API",
            "version": "1",
            "description": "Later releases add routes and response fields. The server rejects unknown fields in a request body."
          },
          "security": [{ "adminToken": [] }],
          "paths": {},
          "components": {
            "securitySchemes": {
              "adminToken": { "type": "http", "scheme": "bearer", "description": "The value of server.admin_token." }
            }
          }
        }
        """;

    private readonly OpenApiSchemas _schemas = new();

    public JsonNode Describe(IEnumerable<IAdminRoutes> groups)
    {
        var document = JsonNode.Parse(Head)!;
        var routes = groups.SelectMany(group => group.Routes).Select(route => route.Definition);
        foreach (var route in routes.OrderBy(route => route.Template, StringComparer.Ordinal))
        {
            var path = document["paths"]![route.Template] ??= new JsonObject();
            path.AsObject().Add(route.Method.ToLowerInvariant(), DescribeOperation(route));
        }

        var error = new JsonObject
        {
            ["description"] = "The request failed.",
            ["content"] = DescribeJson(typeof(AdminError)),
        };
        document["components"]!["responses"] = new JsonObject { ["Error"] = error };
        document["components"]!["schemas"] = _schemas.DescribeComponents();
        return document;
    }

    private static JsonObject Content(string mediaType, JsonNode schema) =>
        new() { [mediaType] = new JsonObject { ["schema"] = schema } };

    private JsonObject DescribeOperation(AdminRoute route)
    {
        var operation = new JsonObject
        {
            ["operationId"] = route.Id,
            ["summary"] = route.Summary,
            ["x-role"] = route.Role.ToString().ToLowerInvariant(),
        };
        if (OpenApiNotes.Routes.TryGetValue($"{route.Method} {route.Template}", out var note))
        {
            operation["description"] = note;
        }

        var parameters = new JsonArray([.. route.Query.Select(parameter => DescribeParameter(parameter, "query"))]);
        if (route.ArgumentName is { } name)
        {
            var argument = AdminParameter.RequiredText(name, $"The {name.Replace('_', ' ')}.");
            parameters.Insert(0, DescribeParameter(argument, "path"));
        }

        if (parameters.Count > 0)
        {
            operation["parameters"] = parameters;
        }

        if (route.BodyType is { } body)
        {
            operation["requestBody"] = new JsonObject { ["required"] = true, ["content"] = DescribeJson(body) };
        }

        var responses = new JsonObject();
        foreach (var status in route.Statuses)
        {
            responses[status.ToString(CultureInfo.InvariantCulture)] = DescribeResponse(route, status);
        }

        responses["default"] = new JsonObject { ["$ref"] = "#/components/responses/Error" };
        operation["responses"] = responses;
        return operation;
    }

    private JsonObject DescribeParameter(AdminParameter parameter, string location) =>
        new()
        {
            ["name"] = parameter.Name,
            ["in"] = location,
            ["description"] = parameter.Description,
            ["required"] = parameter.IsRequired,
            ["schema"] = _schemas.Describe(parameter.Type),
        };

    private JsonObject DescribeResponse(AdminRoute route, int status)
    {
        if (route.IsStream)
        {
            return DescribeStream(route);
        }

        var response = new JsonObject { ["description"] = ReasonPhrases.GetReasonPhrase(status) };
        if (route.ResponseType != typeof(NoContent))
        {
            response["content"] = DescribeJson(route.ResponseType);
        }

        return response;
    }

    // With the line's schema as that of the body, a generated client would parse the whole stream as one document.
    private JsonObject DescribeStream(AdminRoute route)
    {
        var line = _schemas.Describe(route.ResponseType);
        if (route.LastLineType is { } last)
        {
            line = new JsonObject { ["anyOf"] = new JsonArray(line, _schemas.Describe(last)) };
        }

        return new JsonObject
        {
            ["description"] = "JSON Lines. x-line-schema describes each line.",
            ["content"] = Content(
                "application/x-ndjson",
                new JsonObject { ["type"] = "string", ["format"] = "binary" }
            ),
            ["x-line-schema"] = line,
        };
    }

    private JsonObject DescribeJson(Type type) => Content("application/json", _schemas.Describe(type));
}
