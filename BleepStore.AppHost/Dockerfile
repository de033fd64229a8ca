# The server image for Aspire publishing. Build it with the repository root as the context.
FROM mcr.microsoft.com/dotnet/sdk:10.0 AS build
WORKDIR /source
COPY . .
RUN dotnet publish BleepStore.Api -c Release -o /app --nologo && mkdir /app/data

FROM mcr.microsoft.com/dotnet/aspnet:10.0
COPY --from=build /app /app
COPY --from=build --chown=$APP_UID:$APP_UID /app/data /app/data
USER $APP_UID
WORKDIR /app
EXPOSE 9000 9001
ENTRYPOINT ["/app/bleepstore"]
